/**
 * The rules and messages of lazy replicas. `lazy-replica.ts` and `lazy-grants.ts` are the two sides of the protocol.
 *
 * A lazy replica lets the stream wait on its machine, and executes it when it wakes for another reason, or when
 * `LAZY_BYTES_MAX` have arrived. Nobody can observe that delay, because of three rules:
 *
 * 1. The replica executes what has arrived before it handles any other event. So every reply, vote and election uses the
 *    same data as on an eager replica. The event loop ensures this (`src/io/epoll/lazy-input.ts`).
 * 2. It is not lazy while a write must have an effect at once, such as a message to a subscriber (`mayBeLazy`).
 * 3. It is lazy only from its primary's grant to the next request for an acknowledgement. The primary pads that request
 *    to more than `LAZY_BYTES_MAX`. Grant and request are both in the stream, so neither overtakes the other, and waking
 *    works whenever replication does.
 *
 *   in the handshake  REPLCONF capa lazy1                       a primary that knows these rules replies `+OK lazy1`
 *   from the replica  REPLCONF ACK <offset> ... lazy1 <ticket>  asks to be lazy; an ACK without the ticket withdraws it
 *   in the stream     REPLCONF GETACK * lazy1 <tickets>         the grant
 *   in the stream     REPLCONF GETACK * padding <blanks>
 *
 * Other replicas, including Redis and Valkey, ignore the further arguments of GETACK. A ticket is used only once and on
 * one link, so a grant that a partial resynchronization repeats has no effect.
 */

/**
 * The capability name of this protocol. Increase its version number whenever its messages, `LAZY_BYTES_MAX`, or the
 * messages of `stream-publisher.ts` change.
 */
export const LAZY_CAPABILITY = "lazy1";

/** A lazy replica wakes up once this many unread bytes of the stream have arrived. */
export const LAZY_BYTES_MAX = 8 * 1024;

/** The node state that determines whether a replica may read the stream lazily. */
export interface LazyFacts {
  /**
   * True if the event loop can guarantee that pending input from the primary is executed before any other event (rule 1
   * above).
   */
  readonly canCatchUp: boolean;
  /** The number of clients that subscribe, monitor, track keys or are blocked. */
  readonly listenerCount: number;
  readonly replicaCount: number;
  /** True with `appendfsync always`, and in durable mode. */
  readonly syncsEachWrite: boolean;
}

export interface LazyHost {
  /** An identifier that is unique to this instance of the replication core, even across restarts. */
  readonly name: string;
  /** Returns this node's cluster ID, or "" outside a cluster. */
  nodeId(): string;
  facts(): LazyFacts;
}

export function mayBeLazy(facts: LazyFacts): boolean {
  return (
    facts.canCatchUp &&
    facts.listenerCount === 0 &&
    facts.replicaCount === 0 &&
    !facts.syncsEachWrite
  );
}

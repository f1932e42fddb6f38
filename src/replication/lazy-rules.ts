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

/** Its number must change with the messages, with `LAZY_BYTES_MAX`, or with the messages of `stream-publisher.ts`. */
export const LAZY_CAPABILITY = "lazy1";

/** A lazy replica never sleeps with this many bytes of the stream on its machine. */
export const LAZY_BYTES_MAX = 8 * 1024;

/** What the shell knows about a replica. */
export interface LazyFacts {
  /** False unless the event loop can ensure rule 1 for the link to the primary. */
  readonly canCatchUp: boolean;
  /** The number of clients that subscribe, monitor, track keys or are blocked. */
  readonly listenerCount: number;
  readonly replicaCount: number;
  /** `appendfsync always`, or the durable mode. */
  readonly syncsEachWrite: boolean;
}

export interface LazyHost {
  /** A word that differs between all cores, also after a restart. */
  readonly name: string;
  /** Returns "" outside a cluster. */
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

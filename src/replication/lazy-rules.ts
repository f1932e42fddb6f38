/**
 * The rules and messages of lazy replicas. `lazy-replica.ts` and `lazy-grants.ts` are the two sides of the protocol.
 *
 * A lazy replica lets the stream wait on its machine. It executes it when it wakes for another reason, when
 * `LAZY_BYTES_MAX` have arrived, or when its primary sends `WAKE_SIGNAL`. Four rules hide that delay from clients:
 *
 * 1. The replica executes what has arrived before it handles any other event. So every reply, vote and election uses
 *    the same data as on an eager replica. The event loop ensures this (`src/io/epoll/lazy-input.ts`).
 * 2. It is not lazy while a write must have an effect at once, such as a message to a subscriber (`mayBeLazy`).
 * 3. It is lazy only from its primary's grant to the next request for an acknowledgement, which the signal follows. All
 *    three use the replication link, so none overtakes another, and waking works whenever replication does.
 * 4. The primary also sends the signal after writes that took long, so that a later reader does not wait for them.
 *
 *   in the handshake  REPLCONF capa lazy2                       a primary that knows these rules replies `+OK lazy2`
 *   from the replica  REPLCONF ACK <offset> ... lazy2 <ticket>  asks to be lazy; an ACK without the ticket withdraws it
 *   in the stream     REPLCONF GETACK * lazy2 <tickets>         the grant
 *   between commands  REPLCONF wake <mark and blanks>           the signal, which counts in no offset or backlog
 *
 * Other replicas, including Redis and Valkey, ignore the further arguments of GETACK. A ticket is used only once and on
 * one link, so a grant that a partial resynchronization repeats has no effect.
 */
import { encodeCommand } from "../resp/command.ts";

/**
 * The capability name of this protocol. Increase its version number whenever its messages or `LAZY_BYTES_MAX` change. A
 * replica whose primary has another version stays eager.
 */
export const LAZY_CAPABILITY = "lazy2";

/**
 * The bytes by which a sleeping replica recognizes the signal without parsing or decrypting its input. They begin the
 * header of every TLS record of 512 to 767 bytes (RFC 8446, section 5.2), and the signal is sent as one such record.
 * For links without TLS, the signal contains them. Where they occur by chance, the replica merely wakes early.
 */
export const WAKE_MARK = "\x17\x03\x03\x02";
export const WAKE_OPTION = "wake";
/** Its blanks also exceed the low-water mark of the replica's socket, however the network divides them. */
export const WAKE_SIGNAL = encodeCommand(["REPLCONF", WAKE_OPTION, WAKE_MARK.padEnd(480)]);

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

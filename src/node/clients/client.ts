/** The host's state for each connected client, and the interface to its transport. */
import type { ClientHandle } from "../../engine/engine.ts";
import { HeldInput } from "./held-input.ts";

/**
 * The transport of a client, as the node uses it. `src/io/net/connection.ts` implements it over a socket, and
 * `socketless-link.ts` for clients inside of the process.
 */
export interface ClientLink {
  /** `ip:port`, `[ip6]:port` or `path:0`; empty if there is no peer. */
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** -1 if there is none. */
  readonly fileDescriptor: number;
  readonly unixSocket: boolean;
  readonly usesTls?: boolean;
  /** It is shown the addresses that the nodes of a cluster use, not those for clients. */
  readonly isInternal?: boolean;
  /**
   * It stands for a plain client of a cluster with several shards. That client is counted, and closed when idle, on the
   * node to which it is connected.
   */
  readonly isForwarded?: boolean;
  /** The client of the tunnel that carries this one. */
  readonly carrier?: Client | undefined;
  /** Bytes of replies that have not been written to the socket yet. */
  readonly pendingBytes: number;
  /** The part of them that waits for a write to be confirmed. */
  readonly heldBytes?: number;
  /** Number of buffers that hold those bytes. */
  readonly pendingCount: number;
  /** The link's own limit: the most bytes of further replies that it takes now. No longer reply is built. */
  readonly replyRoom?: number | undefined;
  /** A reply beyond that limit becomes an error, because closing the client would cost it the replies of its writes. */
  readonly takesLimitError?: boolean;
  /** When the primary changes, the link waits a moment to learn from the former one which commands have run. */
  readonly awaitsFate?: boolean;
  /**
   * Makes `closeAfterSending` discard input until the peer closes, or until `postpone` calls its argument. Input on a
   * closed socket resets the connection, and a peer whose write then fails may never read its last replies.
   * `isEndVisible` says that the peer reads the end of the stream before the close.
   */
  lingerAtClose?(postpone: (close: () => void, isEndVisible: boolean) => void): void;
  /** Called when a reply has exceeded a limit, before the client is closed. Its command has run. */
  onReplyTooLarge?(): void;
  /** Sends `length` bytes at `offset` of `memory`. Bytes that cannot be sent at once are copied. */
  send(memory: Uint8Array, offset: number, length: number): void;
  /** Does the same with pairs of offset and length. */
  sendParts?(memory: Uint8Array, parts: readonly number[]): void;
  /** True if `sendParts` needs only one system call. */
  readonly sendsPartsAtOnce?: boolean;
  /** Sends what the transport accepts now and returns the number of bytes. Keeps nothing. */
  offer(memory: Uint8Array, offset: number, length: number): number;
  /** Its client has begun to wait for a key. */
  onBlocked?(): void;
  /** The cron calls this about once a second, so most short connections never get the call. */
  noteLasting?(): void;
  pauseReading(): void;
  resumeReading(): void;
  /** Drops replies that have not left the process. */
  discardReplies?(): void;
  /** Closes the connection when all pending bytes are sent. */
  closeAfterSending(): void;
  /** Closes the connection at once, without sending pending bytes. */
  destroy(): void;
}

/** Classes of clients for `client-output-buffer-limit`, CLIENT LIST TYPE and CLIENT KILL TYPE. */
export type ClientKind = "normal" | "replica" | "pubsub" | "master" | "tunnel";

export type PlainKeys = "one slot" | "any slots";

/** Whether input of a client is executed now, and if not, why. */
export enum ClientState {
  /** Input is executed as it arrives. */
  Ready = 0,
  /** CLIENT PAUSE or a failover holds its next command. */
  Paused = 1,
  /** It waits for a key (BLPOP), or for the reply of a host command (WAIT). */
  Blocked = 2,
  /**
   * The peer does not read its replies, the client has used up its share of the turn, or its next command waits until a
   * snapshot has saved a value. It runs no commands until that has changed. In the last two cases its socket is not
   * read.
   */
  Congested = 3,
  /** Its input is no longer commands, and goes to `diversion`. */
  Diverted = 4,
  /** The connection closes when the last replies are sent. */
  Closing = 5,
  Closed = 6,
}

/** What a client has asked for with CLIENT TRACKING ON. */
export interface TrackingOptions {
  readonly mode: "default" | "bcast" | "optin" | "optout";
  /** It gets no invalidations for its own writes. */
  readonly noLoop: boolean;
  /** The ID of the client that gets its invalidations; 0: itself. */
  readonly redirect: number;
}

export interface TrackingState extends TrackingOptions {
  /** An invalidation could not be sent, because the client `redirect` is gone. */
  isBroken: boolean;
  /** In ascending order, one character for each byte. */
  readonly prefixes: readonly string[];
  /** Total length of the prefixes. */
  readonly prefixBytes: number;
}

/** Gets the events of a connection in the state `Diverted`. */
export interface Diversion {
  receive(chunk: Uint8Array): void;
  onDrained(): void;
  /** Set for a tunnel that must end when this node no longer has all slots. */
  readonly retire: (() => void) | undefined;
}

/** The host's record of a client. The engine's own record is at `handle`. */
export class Client {
  /** Changed only by `ClientRegistry.setState`. */
  state: ClientState = ClientState.Ready;
  /** The state is `Closed`. */
  closed = false;
  /** The engine keeps the rest of its input, which `resume` continues. */
  parked = false;
  kind: ClientKind = "normal";
  /** Set for a client that takes this node of a cluster for a single server: which keys one command may have. */
  plain: PlainKeys | undefined;
  /** Input of such a client that waits to be sent to other nodes. */
  forwardedInputBytes = 0;
  /** True after MONITOR. */
  isMonitor = false;
  tracking: TrackingState | undefined;
  /** The tracking table may contain its ID, also after CLIENT TRACKING OFF. */
  hasTracked = false;
  /** Its share of the total that `ClientLimits` keeps, in bytes. */
  countedBytes = 0;
  /** Its share of `ClientRegistry.sampledBytes`. */
  sampledBytes = 0;
  name = "";
  /** See `scriptErrorMark`. */
  wantsScriptErrorMark = false;
  /** Its ACL user; undefined for clients of the server itself, to which no rules apply. */
  user: string | undefined = "default";
  authenticated = false;
  /**
   * For links that act for it on other nodes. Null: its user needs none. Undefined: it has shown a certificate or a
   * token.
   */
  password: string | null | undefined = null;
  /** Set by CLIENT SETINFO. */
  libraryName = "";
  libraryVersion = "";
  /** `Clock.monotonicMs` at the last command or reply. */
  lastActiveMs: number;
  /** Bytes received so far. */
  inputBytes = 0;
  /** Bytes of replies taken from the engine so far. */
  replyBytes = 0;
  /** Bytes of all other output so far: messages, invalidations, lines of MONITOR, the replication stream. */
  pushedBytes = 0;
  /**
   * The value of `cmd=` in CLIENT LIST if the last command ran in the host, for example `client|list`; otherwise empty.
   */
  hostCommand = "";
  /** Bytes of the replication stream that are kept for this replica; they count for its output limit. */
  streamBytes = 0;
  /** Replication offset after its last command that may have written, for WAIT. */
  writeOffset = 0;
  /** `Clock.steadyMs` since when the output exceeds the soft limit; 0 if it does not. */
  overSoftLimitSinceMs = 0;
  /** Time that the command took before it blocked; counted again when the wait ends (`duration` in Redis). */
  blockedMicroseconds = 0;
  /** Input that could not be executed when it arrived; executed before any newer input. */
  readonly held = new HeldInput();
  /** Set by the current host command, or by the end of a wait: the connection closes after the reply. */
  closeAfterReply = false;
  /** A reply has exceeded its limit. It gets no more, and is closed after its command or transaction. */
  isCutOff = false;
  /**
   * 1 if the client is parked after a host command: the engine counts that command when it resumes, but it was already
   * measured.
   */
  measuredCommands = 0;
  /** Called once when the connection has ended for any reason. */
  onClosed: (() => void) | undefined;
  /** Called when input that had to wait for a later turn has been executed. */
  onCaughtUp: (() => void) | undefined;
  /** Until this monotonic time its input is executed without a break for other clients. */
  keepsTurnUntilMs = 0;
  /** Its last command had an argument longer than one read, as the next one may: see `Engine.directInput`. */
  sendsLargeArguments = false;
  /** Runs its CLIENT UNBLOCK for a client that waits at another node. Returns false if that one does not. */
  unblockForwarded: ((id: number, fails: boolean) => boolean) | undefined;
  diversion: Diversion | undefined;
  /** See `ClientLink.isForwarded`. */
  readonly isForwarded: boolean;

  constructor(
    readonly id: number,
    readonly handle: ClientHandle,
    /** The durable mode puts another one in front of it. */
    public link: ClientLink,
    readonly createdMs: number,
  ) {
    this.lastActiveMs = createdMs;
    this.isForwarded = link.isForwarded === true;
  }
}

/**
 * Returns true if the client is connected from this machine: what `local` means in `enable-debug-command` (connIsLocal
 * in Redis).
 */
export function isLocal(client: Client): boolean {
  const { link } = client;
  if (link.carrier !== undefined && !isLocal(link.carrier)) return false;
  return link.unixSocket || /^(?:127\.|\[::1\])/.test(link.remoteAddress);
}

/** Redis counts a paused client as blocked, too. */
export function isBlocked(client: Client): boolean {
  return client.state === ClientState.Blocked || client.state === ClientState.Paused;
}

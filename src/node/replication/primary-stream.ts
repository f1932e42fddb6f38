/** Feeds the replication stream to a replica's engine, and reports which bytes were executed. Used by `Upstream`. */
import { ClientFlag, Client as Field } from "../../../assembly/abi.ts";
import { assert } from "../../base/assert.ts";
import { ByteQueue } from "../../base/bytes/byte-queue.ts";
import { freeBuffer, latin1Text } from "../../base/bytes/bytes.ts";
import { inputSliceMs, streamAheadBytesMax, streamPieceBytes } from "../../base/limits.ts";
import type { LinkSocket } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import { type Client, ClientState } from "../clients/client.ts";
import { SocketlessLink } from "../clients/socketless-link.ts";

/** A connection to our primary; `src/io/net/server-connection.ts` implements it. */
export interface PrimarySocket extends LinkSocket {
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** The socket's file descriptor, or -1 if it has none. */
  readonly fileDescriptor: number;
  /** Like `write`, but the memory may change after the call: what the socket does not accept is copied. */
  send(memory: Uint8Array, offset: number, length: number): void;
  /** Stops reading. Data that was already read may still arrive. */
  pauseReading(): void;
  resumeReading(): void;
  /**
   * Turns lazy reading on, or off if passed undefined. With lazy reading, small amounts of input do not wake the
   * process. Available only on an open connection in Atoll's own event loop.
   */
  readonly readLazily?: ((reading: LazyReading | undefined) => void) | undefined;
}

/** What the event loop needs to read the stream lazily. */
export interface LazyReading {
  /** The event loop must wake up once this many unread bytes have arrived. */
  readonly bytesMax: number;
  /** It must also wake up when these bytes arrive. With TLS, they are part of the encrypted input. */
  readonly wakeMark: Uint8Array;
  /**
   * Called each time before the event loop sleeps. If lazy reading is no longer allowed, turns it off and returns
   * false.
   */
  maySleep(): boolean;
}

/**
 * The longest time that a lazy replica may spend executing accumulated input without serving clients. The cron wakes it
 * at about this interval.
 */
const catchUpMsMax = 1000;

/** Input that was received and waits for a later turn. */
interface WaitingInput {
  bytes: Uint8Array;
  /** A copy is freed once it has been executed. A replica that lags would otherwise leave its stream as garbage. */
  readonly isCopy: boolean;
}

/** Callbacks through which `PrimaryStream` reports progress and failures. */
export interface PrimaryStreamEvents {
  /** These bytes have been executed: whole commands and whole transactions. Valid only during the call. */
  onApplied(bytes: Uint8Array): void;
  /** The stream's client was dropped by CLIENT KILL. */
  onKilled(): void;
  /** The input is not the Redis protocol, or there is no memory for it. */
  onBroken(): void;
  /** A command of the stream has failed with this error. Later ones may have run. */
  onError(text: string): void;
  /** All input that had to wait for a later turn has been executed, except an incomplete command. */
  onIdle(): void;
}

/**
 * Executes the primary's stream as a client of the node: its commands run without gates and without replies. Executed
 * bytes are reported exactly as they were received, so offsets and the stream to our own replicas equal those of the
 * primary.
 *
 * Each turn executes a few milliseconds of the stream, however much arrives at once. The stream is divided into pieces
 * and stops between two of them; within a piece the engine stops, as for any client. When too much input waits for
 * later turns, the socket is not read. Waiting input was received but not applied: it is dropped when the link closes
 * or this node's role changes.
 *
 *   socket -> `waiting` -> the engine -> `unexecuted` -> `onApplied`
 */
export class PrimaryStream {
  /**
   * The database selected by the replication stream. It is remembered when the link closes, because a resumed stream
   * continues in the same database.
   */
  database = 0;
  private client: Client | undefined;
  private socket: PrimarySocket | undefined;
  private waiting: WaitingInput[] = [];
  private waitingBytes = 0;
  private readingPaused = false;
  /**
   * Input that the engine has received but not executed: parts of a command or transaction that is still incomplete.
   */
  private unexecuted = new ByteQueue();
  /** The piece of input being executed, and how many of its bytes have been reported to `onApplied`. */
  private currentPiece: Uint8Array | undefined;
  private pieceReportedBytes = 0;
  /** True when a later turn will continue with the waiting input. */
  private scheduled = false;
  /** Monotonic time in milliseconds until which the current turn may execute the stream. */
  private endMs = 0;
  private turn = 0;
  /** How many bytes of the stream client's input `reportExecuted` has processed so far. */
  private reportedBytes = 0;
  /** Byte ranges of the stream client's input that must not be passed to `onApplied` (see `skipCurrent`). */
  private skipped: { readonly start: number; readonly end: number }[] = [];
  private isLazy = false;
  /** While `isLazy`: the monotonic time at which the last input was executed. */
  private idleSinceMs = 0;

  constructor(
    private readonly node: BareNode,
    private readonly events: PrimaryStreamEvents,
  ) {}

  get active(): boolean {
    return this.client !== undefined;
  }

  /** True while received input waits for a later turn. */
  get hasWaitingInput(): boolean {
    return this.waiting.length > 0 || this.client?.state === ClientState.Congested;
  }

  /** The name of the last command that has run. */
  get lastCommand(): string {
    return this.client === undefined ? "" : this.node.clients.lastCommand(this.client);
  }

  isStreamClient(client: Client): boolean {
    return client === this.client;
  }

  /** Starts the stream: its commands run in `database`. Returns false if there is no memory for a client. */
  begin(socket: PrimarySocket): boolean {
    const { node } = this;
    this.end();
    const client = node.lifecycle.open(new StreamLink(socket, this.events));
    if (client === undefined) return false;
    client.kind = "master";
    node.access.trust(client);
    client.onClosed = () => this.onClosed(client);
    client.onCaughtUp = () => this.onPieceCompleted(client);
    node.engine.setClientFlag(client.handle, ClientFlag.Primary, true);
    node.engine.setClientWord(client.handle, Field.Database, this.database);
    this.client = client;
    this.socket = socket;
    this.reportedBytes = node.engine.consumed(client.handle);
    return true;
  }

  /** Ends the stream and discards input that has not been executed. The primary will send it again. */
  end(): void {
    const { client } = this;
    if (client === undefined) return;
    this.forget();
    this.node.lifecycle.close(client);
  }

  readLazily(reading: LazyReading | undefined): void {
    const isLazy = reading !== undefined;
    if (isLazy === this.isLazy) return;
    this.isLazy = isLazy;
    this.idleSinceMs = this.node.clock.monotonicMs();
    this.socket?.readLazily?.(reading);
  }

  private forget(): void {
    this.readLazily(undefined);
    this.skipped = [];
    this.client = undefined;
    this.socket = undefined;
    this.waiting = [];
    this.waitingBytes = 0;
    this.readingPaused = false;
    this.unexecuted = new ByteQueue();
    this.currentPiece = undefined;
  }

  /**
   * Executes more of the stream. If `kept` is true, the chunk can be retained without copying. Otherwise it is valid
   * only during the call.
   */
  execute(chunk: Uint8Array, kept = false): void {
    if (this.client === undefined) return;
    const { clock } = this.node;
    if (this.isLazy && !this.hasWaitingInput) {
      // An eager replica could have been executing this input the whole time that we slept. Allow the stream the same
      // amount of time before any other client is served.
      const nowMs = clock.monotonicMs();
      this.client.keepsTurnUntilMs = nowMs + Math.min(nowMs - this.idleSinceMs, catchUpMsMax);
    }
    const at = this.hasTimeLeft() ? this.executeSlice(chunk) : 0;
    if (this.isLazy) this.idleSinceMs = clock.monotonicMs();
    if (this.client !== undefined) this.client.keepsTurnUntilMs = 0;
    if (at === chunk.length || this.client === undefined) return;
    this.waiting.push({
      bytes: kept ? chunk.subarray(at) : new Uint8Array(chunk.subarray(at)),
      isCopy: !kept,
    });
    this.waitingBytes += chunk.length - at;
    if (this.waitingBytes > streamAheadBytesMax && !this.readingPaused) {
      this.readingPaused = true;
      this.socket?.pauseReading();
    }
    this.continueLater();
  }

  /**
   * Returns true if the current event loop turn has time left for new input. The runtime's built-in loop has no turn
   * counter, and reads a busy socket many times per turn. With that loop, input that arrives within `inputSliceMs` of
   * an exhausted time slice is treated as part of the same turn.
   */
  private hasTimeLeft(): boolean {
    if (this.scheduled || this.hasWaitingInput) return false;
    const nowMs = this.node.clock.monotonicMs();
    const { turns } = this.node.system.loopCounts;
    if (turns !== this.turn || nowMs >= this.endMs + inputSliceMs)
      this.endMs = nowMs + inputSliceMs;
    this.turn = turns;
    return nowMs < this.endMs;
  }

  /** Passes pieces of `bytes` to the engine while there is time. Returns the number of bytes passed. */
  private executeSlice(bytes: Uint8Array): number {
    const { client } = this;
    const { clock } = this.node;
    let at = 0;
    while (at < bytes.length && this.client === client && client?.state === ClientState.Ready) {
      const piece =
        bytes.length <= streamPieceBytes ? bytes : bytes.subarray(at, at + streamPieceBytes);
      this.executePiece(client, piece);
      at += piece.length;
      if (at < bytes.length && clock.monotonicMs() >= this.endMs) break;
    }
    return at;
  }

  private executePiece(client: Client, piece: Uint8Array): void {
    this.currentPiece = piece;
    this.pieceReportedBytes = 0;
    this.node.execution.receive(client, piece);
    if (this.client !== client) return;
    this.reportExecuted();
    if (this.pieceReportedBytes < piece.length)
      this.unexecuted.add(piece.subarray(this.pieceReportedBytes));
    this.currentPiece = undefined;
  }

  /** Called when the engine had stopped in the middle of a piece and has completed it since. */
  private onPieceCompleted(client: Client): void {
    if (this.client !== client || this.currentPiece !== undefined) return;
    this.reportExecuted();
    if (client.state !== ClientState.Ready) return;
    if (this.waiting.length > 0) this.continueLater();
    else this.events.onIdle();
  }

  private continueLater(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.node.system.soon(() => {
      this.scheduled = false;
      this.executeWaiting();
    });
  }

  private executeWaiting(): void {
    const { client } = this;
    const { clock } = this.node;
    this.endMs = clock.monotonicMs() + inputSliceMs;
    // If the engine stopped in the middle of a piece, wait: `onPieceCompleted` will schedule this method again.
    if (this.waiting.length === 0 || client?.state !== ClientState.Ready) return;
    // Execute as many chunks as time allows. Each turn may read a new chunk, so executing only one per turn would never
    // drain the queue, and all later input would have to be copied into it.
    for (let oldest = this.waiting[0]; oldest !== undefined; oldest = this.waiting[0]) {
      const taken = this.executeSlice(oldest.bytes);
      if (this.client !== client) return;
      this.waitingBytes -= taken;
      if (taken < oldest.bytes.length) {
        oldest.bytes = oldest.bytes.subarray(taken);
        break;
      }
      this.waiting.shift();
      if (oldest.isCopy) freeBuffer(oldest.bytes);
      if (clock.monotonicMs() >= this.endMs) break;
    }
    if (this.readingPaused && this.waitingBytes <= streamAheadBytesMax / 2) {
      this.readingPaused = false;
      this.socket?.resumeReading();
    }
    if (this.waiting.length > 0) this.continueLater();
    else if (!this.hasWaitingInput) this.events.onIdle();
  }

  /**
   * Errors from earlier stream commands that have not been passed to `onError` yet. Only meaningful while a stream
   * command is being handled by the host, outside the engine.
   */
  get unreportedErrors(): readonly string[] {
    const { replies } = this.node.engine;
    return replies.length === 0 ? [] : errorsIn(replies.view());
  }

  get hasUnreported(): boolean {
    const { client } = this;
    return client !== undefined && this.node.engine.consumed(client.handle) !== this.reportedBytes;
  }

  /** Excludes the host command being executed, which is `length` bytes long, from the bytes passed to `onApplied`. */
  skipCurrent(length: number): void {
    if (this.client === undefined) return;
    const start = this.node.engine.consumed(this.client.handle);
    this.skipped.push({ start, end: start + length });
  }

  /** Reports what has been executed so far, even in the middle of a chunk. */
  reportExecuted(): void {
    const { client, node } = this;
    if (client === undefined) return;
    const consumed = node.engine.consumed(client.handle);
    let at = this.reportedBytes;
    if (at === consumed) return;
    this.reportedBytes = consumed;
    this.database = node.engine.clientWord(client.handle, Field.Database);
    while (at < consumed) {
      const skip = this.skipped[0];
      if (skip !== undefined && at >= skip.start) {
        at += this.takeUnreported(Math.min(skip.end, consumed) - at).length;
        if (at === skip.end) this.skipped.shift();
        continue;
      }
      const part = this.takeUnreported((skip?.start ?? consumed) - at);
      this.events.onApplied(part);
      at += part.length;
    }
  }

  /** Removes and returns the oldest unreported bytes, at most `max`. */
  private takeUnreported(max: number): Uint8Array {
    if (this.unexecuted.length > 0) return this.unexecuted.take(max);
    const { currentPiece, pieceReportedBytes } = this;
    assert(
      currentPiece !== undefined && currentPiece.length - pieceReportedBytes >= max,
      "more executed than received",
    );
    this.pieceReportedBytes += max;
    if (max === currentPiece.length) return currentPiece;
    return currentPiece.subarray(pieceReportedBytes, pieceReportedBytes + max);
  }

  private onClosed(client: Client): void {
    if (this.client !== client) return;
    this.forget();
    this.events.onKilled();
  }
}

function errorsIn(replies: Uint8Array): readonly string[] {
  const lines = latin1Text(replies).split("\r\n");
  return lines.filter((line) => line.startsWith("-")).map((line) => line.slice(1));
}

/**
 * The stand-in connection of the client that executes the stream. It sends no replies to the primary, and needs no flow
 * control, because `PrimaryStream` limits the queued input itself.
 */
class StreamLink extends SocketlessLink<PrimarySocket> {
  constructor(
    socket: PrimarySocket,
    private readonly events: PrimaryStreamEvents,
  ) {
    super(socket);
  }

  override get fileDescriptor(): number {
    return this.peer.fileDescriptor;
  }

  /**
   * Receives only errors, because the engine drops all other replies. They are reported, and not sent to the primary.
   */
  send(bytes: Uint8Array, from: number, length: number): void {
    for (const text of errorsIn(bytes.subarray(from, from + length))) this.events.onError(text);
  }

  /** Called when the stream cannot continue, because of a protocol error, a lack of memory, or a QUIT command. */
  override closeAfterSending(): void {
    this.events.onBroken();
  }

  destroy(): void {
    // The core closes the socket when it is notified that the client has closed.
  }
}

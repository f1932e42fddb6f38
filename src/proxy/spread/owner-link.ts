/** A connection that forwards commands to the node that owns their keys, and matches the replies to those commands. */
import { replyTooLarge } from "../../../assembly/abi.ts";
import { assert } from "../../base/assert.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { concat, latin1Part } from "../../base/bytes/bytes.ts";
import { forwardedBatchBytes } from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import { scriptErrorMark, scriptErrorMarkField } from "../../node/clients/plain-client.ts";
import type { NodeModules } from "../../node/modules.ts";
import { encodeCommand } from "../../resp/command.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { LinkSocket, SocketEvents } from "../../resp/link.ts";
import { ReplyEnds, ReplyMark } from "../../resp/reply-ends.ts";
import { recallNotice, recallRequest } from "../recall.ts";
import { type Call, crossSlotText, decode, probeOf, refusalIn, type ScriptText } from "./call.ts";

export interface OwnerSocket extends LinkSocket {
  /** Like `write`, but the caller may reuse the buffer as soon as the call returns. */
  send(memory: Uint8Array, offset: number, length: number): void;
}

/**
 * Opens the socket of a link. `room` returns the size of the largest reply that any client waiting on the link can
 * accept.
 */
export type Dial = (events: SocketEvents, room: () => number) => OwnerSocket;

/**
 * The client to which a forwarded call belongs. The link reports the outcome of each call exactly once, and then calls
 * `settle`.
 */
export interface Caller {
  readonly isClosed: boolean;
  /** True if the client is closed, or has closed its sending half of the connection. */
  readonly hasLeft: boolean;
  /** The time (`Clock.monotonicMs`) at which the client logged in. */
  readonly loginMs: number;
  /**
   * Number of reply bytes that the client can still accept (`ClientLink.replyRoom`), or Infinity if it has no such
   * limit.
   */
  readonly replyRoom: number;
  /**
   * Returns true if the client's reads may use a second link to bypass a stalled write. The client's later writes then
   * wait for those reads.
   */
  allowsBypass(): boolean;
  /**
   * Returns false if the client has no room for this many bytes of the call's reply. The reply is then discarded, and
   * `onSkipped` is called.
   */
  admits(call: Call, bytes: number): boolean;
  /**
   * Called when the owner has aborted a reply because it was too large. The owner's error is then passed to `onReply`.
   */
  onTooLarge(): void;
  onSkipped(call: Call, bytes: number): void;
  /** Delivers the call's reply. `bytes` is valid only until this method returns. */
  onReply(call: Call, link: OwnerLink, bytes: Uint8Array, start: number, end: number): void;
  /** Called when the owner has refused to run the command. `text` is its error. */
  onRefused(call: Call, link: OwnerLink, text: string): void;
  /** The command was not sent, because the owner has refused the login with this error. */
  onDenied(call: Call, link: OwnerLink, text: string): void;
  onLost(call: Call, link: OwnerLink, wasSent: boolean): void;
  /** Called after the link has reported all outcomes that are currently available. */
  settle(): void;
}

const ignore = (): undefined => undefined;
/** The caller of a command whose reply is not needed. */
export const nobody: Caller = {
  isClosed: true,
  hasLeft: true,
  loginMs: Number.NEGATIVE_INFINITY,
  replyRoom: 0,
  allowsBypass: () => false,
  admits: () => false,
  onTooLarge: ignore,
  onSkipped: ignore,
  onReply: ignore,
  onRefused: ignore,
  onDenied: ignore,
  onLost: ignore,
  settle: ignore,
};

export interface Entry {
  readonly call: Call;
  caller: Caller;
  /** How a script was guarded on this link, to tell its errors from the owner's refusals. See `Call.guard`. */
  guard: Call["guard"];
  /**
   * Numbers of replies still expected before the call's own: first those to ASKING and SCRIPT LOAD (`prefixReplies`),
   * then those within a transaction or to a probe (`leadingReplies`).
   */
  prefixReplies: number;
  leadingReplies: number;
  next: Entry | undefined;
}

/** Estimated garbage per forwarded call, in bytes, excluding its payload. */
const bytesPerCall = 250;
/** Only this many bytes of an error are examined, because no refusal (such as MOVED) is longer. */
const refusalBytesMax = 512;
/** Approximate memory overhead of a pending call, in bytes, excluding the encoded command. */
export const callRecordBytes = 256;
const asking = encodeCommand(["ASKING"]);
export const multi: Uint8Array = encodeCommand(["MULTI"]);
export const exec: Uint8Array = encodeCommand(["EXEC"]);

/**
 * A connection to a node that owns keys (the "owner"), logged in as one user. It relays commands and replies, and
 * parses the replies only to find where they end. No command is sent until the login has succeeded, because it would
 * otherwise run as the user `default`.
 *
 * The owner answers in order, so each reply belongs to the oldest pending `Entry`. An unexpected reply closes the link,
 * because all later replies could go to the wrong clients.
 */
export class OwnerLink {
  /** The reason why the link was closed. Undefined while it is open. */
  loss: string | undefined;
  /** The owner's error if it has refused the login. */
  denial: string | undefined;
  /** True if the link was closed because the owner confirmed the withdrawal of its pending calls. See `recall.ts`. */
  isRecalled = false;
  /**
   * Number of clients that have sent writes over this link. `waiters` is the number of clients now running WAIT on it.
   */
  writers = 0;
  waiters = 0;
  /** Set whenever a call is sent, and cleared by `Links.cron` when it checks for idle links. */
  wasUsed = true;
  /** The owner's client ID for this link. */
  remoteId: string | undefined;
  /** Called when the login has succeeded. */
  onReady: (() => void) | undefined;
  readonly openedMs: number;
  private readonly socket: OwnerSocket;
  private greetingReplies: number;
  protected first: Entry | undefined;
  private last: Entry | undefined;
  /**
   * True if the owner marks errors that come from scripts, so that scripts can be sent without a guard (`Call.guard`).
   */
  private marksErrors = false;
  private hasNews = true;
  private readonly unsent = new ByteSink();
  private isFlushDue = false;
  private readonly ends = new ReplyEnds();
  /**
   * The chunks received so far of an incomplete reply, or undefined if the reply is being discarded because the client
   * has no room for it. `piecesBytes` counts the received bytes in both cases.
   */
  private pieces: Uint8Array[] | undefined = [];
  private piecesBytes = 0;
  /**
   * The first error that determines the outcome of the current transaction, or the error returned for a script's probe.
   */
  private leadingError: string | undefined;
  /**
   * True if the first reply for the current call, normally the one to MULTI, was an error. Undefined until it arrives.
   */
  private isMultiRefused: boolean | undefined;
  /**
   * The scripts already loaded over this link, identified by this node's script objects. After SCRIPT FLUSH a script
   * gets a new object, so it is loaded again.
   */
  private scripts = new WeakSet<ScriptText>();
  private readonly flush = (): void => {
    const { unsent } = this;
    this.isFlushDue = false;
    if (this.loss === undefined && unsent.length > 0)
      this.socket.send(unsent.buffer, 0, unsent.length);
    unsent.clear(4 * forwardedBatchBytes);
  };

  constructor(
    private readonly node: Pick<NodeModules, "system" | "clock">,
    readonly ownerId: string,
    greeting: readonly (readonly Text[])[],
    open: Dial,
  ) {
    this.openedMs = node.clock.steadyMs();
    this.greetingReplies = greeting.length;
    this.socket = open(
      {
        onOpen: () => undefined,
        onData: (bytes) => this.onData(bytes),
        onClose: (reason) => this.close(reason),
      },
      () => this.replyRoom(),
    );
    if (greeting.length > 0) this.socket.write(concat(greeting.map(encodeCommand)));
  }

  get isReady(): boolean {
    return this.greetingReplies === 0;
  }

  get isIdle(): boolean {
    return this.first === undefined;
  }

  /** Sends the call, or queues it until the login has succeeded. The link must still be open. */
  send(call: Call, caller: Caller): void {
    const { leadingReplies, guard } = call;
    const entry: Entry = { call, caller, guard, prefixReplies: 0, leadingReplies, next: undefined };
    if (this.last === undefined) this.first = entry;
    else this.last.next = entry;
    this.last = entry;
    this.wasUsed = true;
    if (this.greetingReplies === 0) this.write(entry);
  }

  /**
   * Returns the memory held by the pending calls of disconnected clients, or 0 if the owner has sent data since the
   * previous check. Without a limit, clients that keep timing out on a paused owner and reconnecting would make it grow
   * indefinitely.
   */
  orphanBytes(): number {
    const isStalled = !this.hasNews;
    this.hasNews = false;
    let bytes = 0;
    for (let entry = this.first; isStalled && entry !== undefined; entry = entry.next)
      if (entry.caller.isClosed) bytes += entry.call.end - entry.call.start + callRecordBytes;
    return bytes;
  }

  /**
   * If a client has disconnected with a write pending, asks the owner to withdraw this link's calls. The owner does so
   * only if a pause is holding them.
   */
  recallAbandoned(): void {
    let entry = this.isReady ? this.first : undefined;
    while (entry !== undefined && !(entry.call.writes && entry.caller.hasLeft)) entry = entry.next;
    if (entry !== undefined) this.socket.write(recallRequest);
  }

  /**
   * Sends an empty line, so that the owner's idle `timeout` does not close the link. An empty line gets no reply and
   * requires no ACL permission.
   */
  keepAlive(): void {
    if (this.isReady && this.isIdle) this.socket.write(Uint8Array.of(0x0d, 0x0a));
  }

  /** Flushes buffered commands, closes the link, and notifies the clients of all unanswered calls. */
  close(reason: string): void {
    if (this.loss !== undefined) return;
    this.flush();
    this.loss = reason;
    this.socket.close();
    const callers = new Set<Caller>();
    for (let entry = this.first; entry !== undefined; entry = entry.next) {
      // No command is sent before the login succeeds. Withdrawn calls have not run either, with one exception: if MULTI
      // was refused, the first commands of that transaction have run individually.
      const mayHaveRun = this.isRecalled
        ? entry === this.first && this.isMultiRefused === true && entry.guard !== "probe"
        : this.isReady;
      if (this.denial === undefined) entry.caller.onLost(entry.call, this, mayHaveRun);
      else entry.caller.onDenied(entry.call, this, this.denial);
      callers.add(entry.caller);
    }
    this.first = this.last = this.pieces = undefined;
    for (const caller of callers) caller.settle();
  }

  private replyRoom(): number {
    // Commands sent over a link that has since closed still run, and a reply size limit must not cut them short.
    let room = this.loss === undefined ? 0 : Number.POSITIVE_INFINITY;
    for (let entry = this.first; entry !== undefined && Number.isFinite(room); entry = entry.next)
      room = Math.max(room, entry.caller.replyRoom);
    return room;
  }

  private write(entry: Entry): void {
    assert(this.isReady, "no command is sent before the login");
    const { call } = entry;
    const { unsent } = this;
    if (this.marksErrors) entry.guard = undefined;
    if (call.scripts !== undefined) entry.prefixReplies += this.loadScripts(call);
    if (call.redirect?.asks === true) {
      unsent.append(asking);
      entry.prefixReplies++;
    }
    if (entry.guard === "transaction") {
      unsent.append(multi);
      entry.leadingReplies = 2;
    } else if (entry.guard === "probe") {
      unsent.append(probeOf(call));
      if (call.redirect?.asks) unsent.append(asking);
      entry.leadingReplies = call.redirect?.asks ? 2 : 1;
    }
    if (call.end - call.start > forwardedBatchBytes) {
      this.flush();
      this.socket.write(call.bytes.subarray(call.start, call.end));
    } else unsent.appendPart(call.bytes, call.start, call.end);
    if (entry.guard === "transaction") unsent.append(exec);
    if (unsent.length > forwardedBatchBytes) this.flush();
    else if (!this.isFlushDue) {
      this.isFlushDue = true;
      this.node.system.soon(this.flush);
    }
  }

  /**
   * Queues SCRIPT LOAD for each of the call's scripts that this link has not loaded yet, and returns their number. This
   * is needed because a client assumes that a script is cached once it has sent it to any shard.
   */
  private loadScripts({ scripts = [] }: Call): number {
    let count = 0;
    for (const script of scripts) {
      if (this.scripts.has(script)) continue;
      this.scripts.add(script);
      this.unsent.append(encodeCommand(["SCRIPT", "LOAD", script.text]));
      count++;
    }
    return count;
  }

  private onData(bytes: Uint8Array): void {
    const callers: Caller[] = [];
    this.hasNews = true;
    let count = 0;
    for (let at = 0; at < bytes.length && this.loss === undefined; count++) {
      const end = this.ends.find(bytes, at, bytes.length);
      const caller = this.first?.caller;
      if (this.ends.isInvalid) this.close("a reply is not RESP");
      else if (this.isReady && caller === undefined) this.close("an unexpected reply");
      else if (end < 0) this.keep(bytes.subarray(at));
      else if (this.piecesBytes === 0) this.onReply(bytes, at, end);
      else this.onLastPiece(bytes.subarray(at, end));
      if (caller !== undefined && caller !== callers[callers.length - 1]) callers.push(caller);
      if (end < 0) break;
      at = end;
    }
    const bufferBytes = bytes.length > forwardedBatchBytes ? 2 * bytes.length : 0;
    this.node.system.garbage?.add(count * bytesPerCall + bytes.length + bufferBytes, bufferBytes);
    for (const caller of callers) caller.settle();
  }

  private keep(piece: Uint8Array): void {
    const { first, pieces } = this;
    this.piecesBytes += piece.length;
    // Short replies are always buffered, so that refusals and the replies that precede a call's own can be examined.
    if (this.piecesBytes <= forwardedBatchBytes) pieces?.push(piece.slice());
    else if (first === undefined || !this.isReady)
      this.close("the reply to the handshake is too long");
    else if (pieces !== undefined && first.caller.admits(first.call, this.piecesBytes))
      pieces.push(piece.slice());
    else this.pieces = undefined;
  }

  private onLastPiece(piece: Uint8Array): void {
    const { pieces, first } = this;
    const length = this.piecesBytes + piece.length;
    this.pieces = [];
    this.piecesBytes = 0;
    if (pieces !== undefined) this.onReply(concat([...pieces, piece]), 0, length);
    else if (first !== undefined && this.isLast(first, ""))
      first.caller.onSkipped(first.call, length);
  }

  private onReply(bytes: Uint8Array, start: number, end: number): void {
    const error = errorIn(bytes, start, end);
    if (!this.isReady) {
      const fields = decode(bytes.subarray(start, end)).items;
      this.remoteId ??= fields.find((_, at) => fields[at - 1]?.text === "id")?.text;
      this.marksErrors ||= fields.some(
        ({ text }, at) => at % 2 === 0 && text === scriptErrorMarkField,
      );
      this.onGreeting(withoutEcho(error));
      return;
    }
    if (bytes[start] === ReplyMark.Push && latin1Part(bytes, start, end) === recallNotice) {
      this.isRecalled = true;
      this.close("the connection was closed to withdraw its paused commands");
      return;
    }
    const { first: entry, leadingError, isMultiRefused } = this;
    assert(entry !== undefined, "an unexpected reply has ended the link");
    if (!this.isLast(entry, error)) return;
    const { call, caller, guard } = entry;
    if (error !== "") {
      // MULTI was refused, so the commands have run individually. The error from EXEC would wrongly suggest that none
      // ran.
      if (isMultiRefused && guard !== "probe") {
        caller.onLost(call, this, true);
        return;
      }
      const refusal = refusalOf(entry, error, leadingError);
      if (refusal !== undefined) {
        caller.onRefused(call, this, refusal);
        return;
      }
    }
    if (error === replyTooLarge && guard !== "probe") caller.onTooLarge();
    let from = start;
    if (guard === "transaction" && error === "") from += oneResult.length;
    else if (this.marksErrors && bytes[start] === ReplyMark.Attribute && call.guard !== undefined)
      from += scriptErrorMark.length;
    if (call.guard !== undefined && errorIn(bytes, from, end).startsWith("NOSCRIPT"))
      this.scripts = new WeakSet();
    caller.onReply(call, this, bytes, from, end);
  }

  /** Accounts for one reply. If it is the call's final reply, removes the call from the queue and returns true. */
  private isLast(entry: Entry, error: string): boolean {
    if (entry.prefixReplies > 0) {
      entry.prefixReplies--;
      return false;
    }
    if (entry.leadingReplies > 0) {
      entry.leadingReplies--;
      this.isMultiRefused ??= error !== "";
      const decides = entry.guard === "transaction" || error === crossSlotText;
      if (error !== "" && (decides || refusalIn(error) !== undefined)) this.leadingError ??= error;
      return false;
    }
    this.leadingError = this.isMultiRefused = undefined;
    this.first = entry.next;
    if (this.first === undefined) this.last = undefined;
    return true;
  }

  private onGreeting(error: string): void {
    if (error !== "") {
      if (refusalIn(error) === undefined) this.denial = error;
      this.close(error);
    } else if (--this.greetingReplies === 0) {
      for (let entry = this.first; entry !== undefined; entry = entry.next) this.write(entry);
      this.onReady?.();
    }
  }
}

const oneResult = "*1\r\n";

/** Returns the text of an error reply, truncated at `refusalBytesMax`, or "" for any other reply. */
function errorIn(bytes: Uint8Array, start: number, end: number): string {
  if (bytes[start] !== ReplyMark.Error) return "";
  return latin1Part(bytes, start + 1, Math.min(end - 2, start + refusalBytesMax));
}

/**
 * Returns the reason why the owner refused the command, or undefined if the errors do not prove a refusal. `error` is
 * the final reply, and `leading` is an earlier error from the call's transaction or probe.
 */
function refusalOf(
  { guard }: Entry,
  error: string,
  leading: string | undefined,
): string | undefined {
  if (guard === "transaction" && error.startsWith("EXECABORT"))
    return leading ?? error.replace(/^EXECABORT .*? because of: /, "");
  if (guard === "probe" && leading !== error) return undefined;
  if (leading !== undefined && error.startsWith("EXECABORT")) return leading;
  return refusalIn(error) === undefined ? undefined : error;
}

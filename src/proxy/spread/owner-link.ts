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

/** `room` returns the longest reply that any waiting client would take. */
export type Dial = (events: SocketEvents, room: () => number) => OwnerSocket;

/** The client that a call belongs to. It hears of each call exactly once, and then gets `settle`. */
export interface Caller {
  readonly isClosed: boolean;
  /** It is closed, or has closed its half of the connection. */
  readonly hasLeft: boolean;
  /** `Clock.monotonicMs` of its login. */
  readonly loginMs: number;
  /** `ClientLink.replyRoom`; Infinity if there is no such limit. */
  readonly replyRoom: number;
  /** Returns true if its calls may go over another link. Its later writes then wait for them. */
  allowsBypass(): boolean;
  /** Returns false if the client has no room for so many bytes of this call's reply. `onSkipped` follows then. */
  admits(call: Call, bytes: number): boolean;
  /** The owner has cut a reply. Its error follows. */
  onTooLarge(): void;
  onSkipped(call: Call, bytes: number): void;
  /** The bytes are valid only during the call. */
  onReply(call: Call, link: OwnerLink, bytes: Uint8Array, start: number, end: number): void;
  /** The command has not run, for this reason. */
  onRefused(call: Call, link: OwnerLink, text: string): void;
  /** The command was not sent, because the owner has refused the login with this error. */
  onDenied(call: Call, link: OwnerLink, text: string): void;
  onLost(call: Call, link: OwnerLink, wasSent: boolean): void;
  /** Called when the link has no more news for now. */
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
  /** What was sent with a script. */
  guard: Call["guard"];
  /** Replies to ASKING and SCRIPT LOAD that are still to come, and then those within a transaction. */
  prefixReplies: number;
  leadingReplies: number;
  next: Entry | undefined;
}

/** About this much is allocated for a call, besides its bytes. */
const bytesPerCall = 250;
/** Longer errors are no refusals. */
const refusalBytesMax = 512;
/** Approximate bytes that a call needs besides its command. */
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
  /** Why the link has ended. */
  loss: string | undefined;
  /** The owner's error if it has refused the login. */
  denial: string | undefined;
  /** It has ended because the owner has given back the open calls. */
  isRecalled = false;
  /** Clients that have written here, and those of them that now ask for WAIT. */
  writers = 0;
  waiters = 0;
  /** Set by each call, and cleared by whoever looks for idle links. */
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
  /** The owner tells the errors of scripts from its own, so they need no guard. */
  private marksErrors = false;
  private hasNews = true;
  private readonly unsent = new ByteSink();
  private isFlushDue = false;
  private readonly ends = new ReplyEnds();
  /** The beginning of a reply that is not complete, unless the caller has no room for it; and its length. */
  private pieces: Uint8Array[] | undefined = [];
  private piecesBytes = 0;
  /** The first error within the current transaction that decides its reply, or that of a probe. */
  private leadingError: string | undefined;
  /** Undefined until the first of the leading replies. */
  private isMultiRefused: boolean | undefined;
  /** This node's records of the scripts that were loaded here. After SCRIPT FLUSH a script gets a new record. */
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

  /** The link must not have ended. */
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
   * Returns the bytes that the link holds for clients that have left; 0 if a reply has come since the last call. Clients
   * that give up on a paused owner and connect again would pile them up without end.
   */
  orphanBytes(): number {
    const isStalled = !this.hasNews;
    this.hasNews = false;
    let bytes = 0;
    for (let entry = this.first; isStalled && entry !== undefined; entry = entry.next)
      if (entry.caller.isClosed) bytes += entry.call.end - entry.call.start + callRecordBytes;
    return bytes;
  }

  /** Asks the owner to give back the calls if a pause holds them, and the client of a write has left. */
  recallAbandoned(): void {
    let entry = this.isReady ? this.first : undefined;
    while (entry !== undefined && !(entry.call.writes && entry.caller.hasLeft)) entry = entry.next;
    if (entry !== undefined) this.socket.write(recallRequest);
  }

  /** Keeps the owner's `timeout` from closing the link. An empty line gets no reply, and needs no right. */
  keepAlive(): void {
    if (this.isReady && this.isIdle) this.socket.write(Uint8Array.of(0x0d, 0x0a));
  }

  /** Ends the link. Commands that it has accepted are still sent. */
  close(reason: string): void {
    if (this.loss !== undefined) return;
    this.flush();
    this.loss = reason;
    this.socket.close();
    const callers = new Set<Caller>();
    for (let entry = this.first; entry !== undefined; entry = entry.next) {
      // Before the login has succeeded, no command has left.
      // Without MULTI, the first commands of a recalled transaction have run.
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
    // Commands of a link that has ended still run, and must have their whole effect.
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

  /** A client takes a script for known once it has sent it to any shard. Returns the number of commands. */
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
    // Short replies are always kept, so that refusals and the replies before a call's own are seen.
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
      // Without MULTI the commands have run one by one, and the error of EXEC would deny that.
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

  /** Counts a reply. Returns true if it is the call's own, which then leaves the link. */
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

/** Returns the beginning of an error; "" for any other reply. */
function errorIn(bytes: Uint8Array, start: number, end: number): string {
  if (bytes[start] !== ReplyMark.Error) return "";
  return latin1Part(bytes, start + 1, Math.min(end - 2, start + refusalBytesMax));
}

/** Returns why the command has not run, if its error and that of a leading reply prove it. */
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

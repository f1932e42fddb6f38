/** One client's link to a node that owns keys. It sends commands, and matches the replies to those commands. */
import { replyTooLarge } from "../../../assembly/abi.ts";
import { assert } from "../../base/assert.ts";
import { concat, latin1Part } from "../../base/bytes/bytes.ts";
import { forwardedBatchBytes } from "../../base/limits.ts";
import { evictableLoad, scriptErrorMark } from "../../node/clients/plain-client.ts";
import type { NodeModules } from "../../node/modules.ts";
import { encodeCommand } from "../../resp/command.ts";
import { ReplyEnds, ReplyMark } from "../../resp/reply-ends.ts";
import type { ConnectionUser, Ending, OwnerConnection, Profile } from "../owners/connection.ts";
import type { Owners } from "../owners/owners.ts";
import { type Call, probeOf, type ScriptText } from "./call.ts";
import { type Caller, nobody, type ReportingLink } from "./caller.ts";
import { LeadingReplies } from "./leading-replies.ts";

export interface LinkModules {
  readonly node: Pick<NodeModules, "system">;
  readonly owners: Pick<Owners, "connect">;
}

/** Estimated garbage per forwarded call, in bytes, excluding its payload. Most calls leave none. */
const bytesPerCall = 50;
/** Only this many bytes of an error are examined, because no refusal (such as MOVED) is longer. */
const refusalBytesMax = 512;
const asking = encodeCommand(["ASKING"]);
export const multi: Uint8Array = encodeCommand(["MULTI"]);
export const exec: Uint8Array = encodeCommand(["EXEC"]);
const oneResult = "*1\r\n";
/** The scripts that have run on the owner behind each carrier, so that a new client need not send them again. */
const knownScripts = new WeakMap<object, WeakSet<ScriptText>>();

/**
 * The link parses replies only to find where they end. The owner answers in order, so each reply belongs to the oldest
 * call in the queue. An unexpected reply closes the link.
 *
 * Calls are written only while the connection is logged in with `profile`. The others wait at the end of the queue.
 */
export class OwnerLink implements ConnectionUser, ReportingLink {
  loss: string | undefined;
  /** The owner's error if it has refused the login. */
  denial: string | undefined;
  writes: ReportingLink["writes"] = "none";
  hasOpened = false;
  isPaused = false;
  private connection: OwnerConnection | undefined;
  private state: "logging in" | "ready" | "awaits replies to log in" = "logging in";
  private hasNewProfile = false;
  private first: Call | undefined;
  private last: Call | undefined;
  private firstUnwritten: Call | undefined;
  private readonly ends = new ReplyEnds();
  /** What happens to the pieces of an incomplete reply. `replyBytes` counts them in all cases. */
  private handling: "kept" | "passed on" | "skipped" = "kept";
  private pieces: Uint8Array[] | undefined;
  private replyBytes = 0;
  private readonly leading = new LeadingReplies();
  /**
   * The scripts already loaded over this link, identified by this node's script objects. After SCRIPT FLUSH a script
   * gets a new object, so it is loaded again.
   */
  private scripts: WeakSet<ScriptText> | undefined;

  constructor(
    private readonly modules: LinkModules,
    readonly ownerId: string,
    private readonly caller: Caller,
    public profile: Profile,
    readonly remoteAddress: string,
  ) {}

  get isClosed(): boolean {
    return this.loss !== undefined;
  }

  get isIdle(): boolean {
    return this.first === undefined;
  }

  /** The owner's client ID for this link. */
  get remoteId(): string | undefined {
    return this.connection?.remoteId;
  }

  /** See `OwnerConnection.carrier`. Until the connection is open, it is this link. */
  get carrier(): object {
    return this.connection?.carrier ?? this;
  }

  get isInLongReply(): boolean {
    return this.replyBytes > forwardedBatchBytes && this.handling !== "skipped";
  }

  isAt(call: Call): boolean {
    let { first } = this;
    while (first?.isIgnored) first = first.next;
    return first === call;
  }

  /** Sends the call, or queues it until the login has succeeded. The link must still be open. */
  send(call: Call): void {
    call.next = undefined;
    if (this.last === undefined) this.first = call;
    else this.last.next = call;
    this.last = call;
    if (this.state === "ready") this.write(call);
    else this.firstUnwritten ??= call;
  }

  /** Makes later calls run with this profile. */
  logIn(profile: Profile): void {
    this.profile = profile;
    this.hasNewProfile = true;
    if (this.state === "ready") this.state = "awaits replies to log in";
    this.logInIfDue();
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    if (this.loss === undefined) this.connection?.setPaused(isPaused);
  }

  /** Called when the client has left. A write that a pause holds on the owner must not run later. */
  reportLeft(): void {
    let call = this.first;
    while (call !== undefined && !call.writes) call = call.next;
    if (call !== undefined) this.connection?.reportLeft();
  }

  /** Closes the link, and notifies the client of all unanswered calls. */
  close(reason: string): void {
    if (this.loss !== undefined) return;
    this.connection?.close();
    this.onEnded({ kind: "lost", reason });
  }

  // Events of the connection.

  onOpen(connection: OwnerConnection): void {
    this.connection = connection;
    this.hasNewProfile = false;
  }

  onReady(): void {
    this.hasOpened = true;
    if (this.hasNewProfile) {
      this.state = "awaits replies to log in";
      this.logInIfDue();
      return;
    }
    this.state = "ready";
    for (let call = this.firstUnwritten; call !== undefined; call = call.next) this.write(call);
    this.firstUnwritten = undefined;
  }

  onEnded({ kind, reason }: Ending): void {
    if (this.loss !== undefined) return;
    const { first, firstUnwritten } = this;
    this.loss = reason;
    if (kind === "denied") this.denial = reason;
    this.first = undefined;
    this.last = undefined;
    this.pieces = undefined;
    let mayHaveRun = kind === "lost";
    for (let call = first; call !== undefined;) {
      const { next } = call;
      if (call === firstUnwritten) mayHaveRun = false;
      if (kind === "denied") this.callerOf(call).onDenied(call, this, reason);
      else this.callerOf(call).onLost(call, this, mayHaveRun);
      call = next;
    }
    if (first !== undefined) this.caller.settle(this);
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    let count = 0;
    for (let at = start; at < end && this.loss === undefined; count++) {
      const { first } = this;
      const replyEnd = this.ends.find(bytes, at, end);
      if (this.ends.isInvalid) this.close("a reply is not RESP");
      else if (first === undefined || first === this.firstUnwritten)
        this.close("an unexpected reply");
      else if (replyEnd < 0) this.onPiece(first, bytes, at, end);
      else if (this.replyBytes === 0) this.onReply(first, bytes, at, replyEnd);
      else this.onLastPiece(first, bytes, at, replyEnd);
      if (replyEnd < 0) break;
      at = replyEnd;
    }
    const length = end - start;
    const bufferBytes = length > forwardedBatchBytes && this.handling === "kept" ? 2 * length : 0;
    this.modules.node.system.garbage?.add(count * bytesPerCall + length + bufferBytes, bufferBytes);
    this.logInIfDue();
    this.caller.settle(this);
  }

  // Sending.

  private logInIfDue(): void {
    const isDue = this.state === "awaits replies to log in" && this.first === this.firstUnwritten;
    if (!isDue || this.loss !== undefined) return;
    this.state = "logging in";
    this.hasNewProfile = false;
    this.connection?.logIn(this.profile);
  }

  private write(call: Call): void {
    const { connection } = this;
    assert(connection !== undefined, "no command is sent before the login");
    const { replyRoom } = this.caller;
    if (replyRoom !== Number.POSITIVE_INFINITY) connection.limitReplies(replyRoom);
    const guard = connection.marksErrors ? undefined : call.guard;
    const asks = call.redirect?.asks === true;
    call.usedGuard = guard;
    call.prefixReplies = call.scripts === undefined ? 0 : this.loadScripts(call.scripts);
    if (asks) {
      this.put(asking);
      call.prefixReplies++;
    }
    if (guard === "transaction") this.put(multi);
    else if (guard === "probe") {
      this.put(probeOf(call));
      if (asks) this.put(asking);
    }
    connection.send(call.bytes, call.start, call.end);
    if (guard === "transaction") this.put(exec);
  }

  private put(command: Uint8Array): void {
    this.connection?.send(command, 0, command.length);
  }

  /**
   * Sends SCRIPT LOAD for each of these scripts that this link has not loaded yet, and returns their number. This is
   * needed because a client assumes that a script is cached once it has sent it to any shard.
   */
  private loadScripts(scripts: readonly ScriptText[]): number {
    let count = 0;
    for (const script of scripts) {
      this.scripts ??= new WeakSet();
      if (this.scripts.has(script) || knownScripts.get(this.carrier)?.has(script)) continue;
      this.scripts.add(script);
      this.put(encodeCommand(["SCRIPT", script.isLoaded ? "LOAD" : evictableLoad, script.text]));
      count++;
    }
    return count;
  }

  // Receiving.

  private callerOf(call: Call): Caller {
    return call.isIgnored ? nobody : this.caller;
  }

  private onPiece(call: Call, bytes: Uint8Array, start: number, end: number): void {
    const caller = this.callerOf(call);
    this.replyBytes += end - start;
    if (this.handling === "passed on") caller.onPiece(bytes, start, end);
    if (this.handling !== "kept") return;
    // Short replies are always kept, so that refusals and the replies that precede a call's own can be examined.
    const isLong = this.replyBytes > forwardedBatchBytes;
    if (
      isLong &&
      this.mayPassOn(call, this.pieces?.[0]?.[0] ?? bytes[start]) &&
      caller.beginPieces(call)
    ) {
      for (const piece of this.pieces ?? []) caller.onPiece(piece, 0, piece.length);
      caller.onPiece(bytes, start, end);
      this.handling = "passed on";
      this.pieces = undefined;
    } else if (!isLong || caller.admits(call, this.replyBytes)) {
      this.pieces ??= [];
      this.pieces.push(bytes.slice(start, end));
    } else {
      this.handling = "skipped";
      this.pieces = undefined;
    }
  }

  /** Returns true if the incomplete reply, which begins with `mark`, is the call's own and needs no examination. */
  private mayPassOn(call: Call, mark: number | undefined): boolean {
    const isPlain = mark !== ReplyMark.Error && mark !== ReplyMark.Attribute;
    return this.leading.areOver(call) && isPlain && call.usedGuard !== "transaction";
  }

  private onLastPiece(call: Call, bytes: Uint8Array, start: number, end: number): void {
    const { handling, pieces = [] } = this;
    const length = this.replyBytes + end - start;
    this.handling = "kept";
    this.pieces = undefined;
    this.replyBytes = 0;
    if (handling === "kept")
      this.onReply(call, concat([...pieces, bytes.subarray(start, end)]), 0, length);
    else if (!this.takeIfLast(call, "")) return;
    else if (handling === "skipped") this.callerOf(call).onSkipped(call, length);
    else {
      this.caller.onPiece(bytes, start, end);
      this.caller.onLastPiece(call, this, length);
    }
  }

  private onReply(call: Call, bytes: Uint8Array, start: number, end: number): void {
    const error = errorIn(bytes, start, end);
    const meaning = error === "" ? undefined : this.leading.meaningOf(call, error);
    if (!this.takeIfLast(call, error)) return;
    const caller = this.callerOf(call);
    if (meaning?.kind === "unknown") caller.onLost(call, this, true);
    else if (meaning?.kind === "refused") caller.onRefused(call, this, meaning.text);
    else {
      if (error === replyTooLarge && call.usedGuard !== "probe") caller.onTooLarge();
      const from = call.guard === undefined ? start : this.unwrap(call, bytes, start, end);
      caller.onReply(call, this, bytes, from, end);
    }
  }

  /** Returns where a script's own reply begins, after the array of its transaction or the mark of its error. */
  private unwrap(
    { usedGuard, scripts = [] }: Call,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    let from = start;
    if (usedGuard === "transaction" && bytes[start] !== ReplyMark.Error) from += oneResult.length;
    else if (usedGuard === undefined && bytes[start] === ReplyMark.Attribute)
      from += scriptErrorMark.length;
    const error = errorIn(bytes, from, end);
    if (error === "") this.noteKnown(scripts);
    else if (error.startsWith("NOSCRIPT")) {
      this.scripts = undefined;
      knownScripts.delete(this.carrier);
    }
    return from;
  }

  private noteKnown(scripts: readonly ScriptText[]): void {
    for (const script of scripts) {
      const known = knownScripts.get(this.carrier) ?? new WeakSet();
      knownScripts.set(this.carrier, known.add(script));
    }
  }

  /** Accounts for one reply. If it is the call's own, removes the call from the queue and returns true. */
  private takeIfLast(call: Call, error: string): boolean {
    if (!this.leading.areOver(call)) {
      this.leading.add(call, error);
      return false;
    }
    this.leading.reset();
    this.first = call.next;
    if (this.first === undefined) this.last = undefined;
    return true;
  }
}

/** Returns the text of an error reply, truncated at `refusalBytesMax`, or "" for any other reply. */
function errorIn(bytes: Uint8Array, start: number, end: number): string {
  if (bytes[start] !== ReplyMark.Error) return "";
  return latin1Part(bytes, start + 1, Math.min(end - 2, start + refusalBytesMax));
}

/** Keeps one client's forwarded commands and their replies in order, and retries commands that a node has refused. */
import { assert } from "../../base/assert.ts";
import { backOff } from "../../base/backoff.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import {
  forwardedBacklogBytesMax,
  forwardedBatchBytes,
  forwardedCallsFirst,
  forwardedCallsMax,
  forwardedInputBytesMax,
  forwardedSlackBytes,
  forwardedWindowBytes,
  forwardLossesMax,
  forwardRetryMsMax,
  repliesAheadBytesMax,
} from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Profile } from "../owners/connection.ts";
import type { Shards } from "../owners/shards.ts";
import { type Call, CallState, errorBytes, refusalIn, tooLong, undoOvertaking } from "./call.ts";
import type { CallPool } from "./call-pool.ts";
import type { Caller, ReportingLink } from "./caller.ts";
import { ClientLinks } from "./client-links.ts";
import type { LinkModules, OwnerLink } from "./owner-link.ts";
import { type Backlog, Pacing } from "./pacing.ts";
import { beingMoved, Patience } from "./patience.ts";

const shortRepliesBytesMax = 2048;

/** The interface through which a pipeline calls its client. */
export interface PipelineClient {
  /** Number of reply bytes that the client has not read yet. */
  readonly unreadBytes: number;
  /** Number of reply bytes that the client can still accept. See `Caller.replyRoom`. */
  readonly replyRoom: number;
  /** Maximum size of a single reply to this client. */
  readonly replyBytesMax: number;
  /**
   * Checks that the client's limits and the node's memory allow this many more reply bytes. If not, closes the client
   * and returns false. With `isOwed`, only its own limits count, and the node closes its largest clients if it must.
   */
  reserve(bytes: number, isOwed?: boolean): boolean;
  output(bytes: Uint8Array, start: number, end: number): void;
  /** Returns true if the next reply may be passed to `output` in pieces. `endPieces` then follows the last one. */
  beginPieces(): boolean;
  endPieces(): void;
  /** Called after replies, when there may be room for more calls. */
  proceed(): void;
  /** Called when an owner has refused the client's login. */
  onDenied(): void;
  /** Closes the connection after sending the replies that have been output so far. */
  giveUp(reason: string): void;
}

/**
 * The forwarded commands ("calls") of one client. Several can be in flight at once, and the client receives their
 * replies in the order of the commands.
 *
 * When a node refuses a call, no further calls are sent until all calls in flight have returned. Those that have not
 * run are then resent one at a time. So commands on the same key are never reordered, and no write runs twice.
 *
 * A long reply goes to the client in pieces, as fast as the client reads.
 *
 * Invariants:
 * - Only the oldest outstanding call may deliver its reply to the client (`shift`).
 * - A call is in flight on at most one link, which reports its outcome exactly once (`send`, `takeBack`).
 * - A write is resent only if it has certainly not run, because it was refused or never sent. If its outcome is
 *   unknown, any reply could be wrong, so the client is disconnected after the earlier replies (`abandon`).
 */
export class Pipeline implements Caller, Backlog {
  /** Size of the replies that are buffered until earlier calls have been answered. */
  heldBytes = 0;
  /** Number of bytes received so far of long replies that are still incomplete. */
  arrivingBytes = 0;
  /** The link used by the most recent call. `isOnOneLink` is true if all outstanding calls used that link. */
  lastLink: OwnerLink | undefined;
  private isOnOneLink = true;
  isClosed = false;
  /** The calls in command order. Those from index `head` onwards are outstanding. */
  private calls: Call[] = [];
  private head = 0;
  private sentCount = 0;
  /** Size of the outstanding commands. */
  requestBytes = 0;
  private window = forwardedCallsFirst;
  /** The value of `Shards.version` when the calls in flight were routed. */
  private version = 0;
  private isRecovering = false;
  private isChecked = false;
  private isSleeping = false;
  private ownPatience: Patience | undefined;
  private lastWrite: Call | undefined;
  /** The call whose reply the client has got in part. */
  private inPieces: Call | undefined;
  private shortReplies: ByteSink | undefined;
  /** `Call.batch` of the last call whose reply has left. */
  private answeredBatch = 0;
  private readonly pool: CallPool;
  private readonly pacing = new Pacing(this);
  readonly links: ClientLinks;
  private readonly node: Pick<BareNode, "clock" | "system" | "limits">;
  private readonly shards: Shards;

  constructor(
    modules: LinkModules & { node: Pipeline["node"]; shards: Shards; calls: CallPool },
    private readonly client: PipelineClient,
    remoteAddress: string,
    profile: Profile,
  ) {
    this.node = modules.node;
    this.shards = modules.shards;
    this.pool = modules.calls;
    this.links = new ClientLinks(modules, this, remoteAddress, profile);
  }

  get oldest(): Call | undefined {
    return this.calls[this.head];
  }

  get unreadBytes(): number {
    return this.client.unreadBytes;
  }

  get isEmpty(): boolean {
    return this.head === this.calls.length;
  }

  /** True if the client has got replies to only some of the commands that it sent together. */
  get isWithinBatch(): boolean {
    if (this.inPieces !== undefined || this.isRecovering) return false;
    return this.answeredBatch !== 0 && this.oldest?.batch === this.answeredBatch;
  }

  get replyRoom(): number {
    return this.client.replyRoom;
  }

  get hasRoom(): boolean {
    if (this.isRecovering || this.isCongested) return false;
    if (this.calls.length - this.head >= this.window) return false;
    if (this.requestBytes <= forwardedBatchBytes) return true;
    return this.requestBytes < forwardedInputBytesMax && !this.node.limits.isShort;
  }

  /**
   * Returns true if all outstanding calls went over one link to node `id`, so that they run before a call sent there
   * now.
   */
  hasOnlyCallsTo(id: string | null): boolean {
    return this.isEmpty || (this.isOnOneLink && this.lastLink?.ownerId === id);
  }

  private get patience(): Patience {
    this.ownPatience ??= new Patience(this.node.clock, this.shards);
    return this.ownPatience;
  }

  private get isCongested(): boolean {
    return this.heldBytes + this.client.unreadBytes > repliesAheadBytesMax;
  }

  /** Sends a call to the owner of its slot. */
  add(call: Call): void {
    if (this.isClosed) return;
    this.append(call);
    const link = this.isRecovering ? undefined : this.route(call);
    const { version } = this.shards;
    // Order is guaranteed only within one link. After a routing change, this call could overtake calls on the old link.
    const keepsOrder =
      this.sentCount === 0 || (version === this.version && !this.mayOvertake(call));
    if (link !== undefined && keepsOrder) {
      this.version = version;
      this.send(call, link);
    } else this.recoverSoon();
  }

  /**
   * While a slot moves key by key, its owner refuses commands for some keys and runs the others. If a write ran before
   * a refused command that it may depend on, the client would have to be closed. Commands on one key are refused alike.
   */
  private mayOvertake(call: Call): boolean {
    if (!call.writes || !this.shards.areKeysMoving) return false;
    for (let at = this.head; at < this.calls.length - 1; at++) {
      const earlier = this.calls[at] as Call;
      if (earlier.slot === call.slot && (earlier.keyEnd === 0 || call.keyEnd === 0)) return true;
    }
    return false;
  }

  /** Sends a call over this link only. If it does not run there, its reply is an error. */
  addOn(link: OwnerLink | undefined, call: Call): void {
    if (this.isClosed) return;
    this.append(call);
    if (link !== undefined && link.loss === undefined) this.send(call, link);
    else {
      if (link?.denial === undefined) this.failUnreached(call, "ERR The node cannot be reached");
      else this.failDenied(call, link, link.denial);
      this.node.system.soon(() => this.settle());
    }
  }

  /** Discards all outstanding calls. Calls in flight still run on their owners, but none is resent. */
  close(): void {
    this.isClosed = true;
    this.calls = [];
    this.head = this.heldBytes = this.arrivingBytes = 0;
  }

  private append(call: Call): void {
    if (this.isEmpty) {
      this.isOnOneLink = true;
      this.lastLink = undefined;
    }
    this.calls.push(call);
    this.requestBytes += call.end - call.start;
    if (call.writes) this.lastWrite = call;
  }

  private route(call: Call): OwnerLink | undefined {
    const id = call.redirect?.id ?? this.shards.ownerOf(call.slot);
    return id === null ? undefined : this.links.to(id);
  }

  private send(call: Call, link: OwnerLink): void {
    assert(call.state === CallState.Waiting, "only a call that has not run is sent");
    if (this.lastLink !== undefined && this.lastLink !== link) this.isOnOneLink = false;
    this.lastLink = link;
    call.state = CallState.Sent;
    this.sentCount++;
    if (link.loss === undefined) link.send(call);
    else this.node.system.soon(() => this.onUnopened(call, link));
  }

  /** The link has ended while it was being opened. */
  private onUnopened(call: Call, link: OwnerLink): void {
    if (link.denial === undefined) this.onLost(call, link, false);
    else this.onDenied(call, link, link.denial);
    this.settle();
  }

  private takeBack(call: Call): void {
    assert(call.state === CallState.Sent && this.sentCount > 0, "a link reports each call once");
    this.noteArrived(call, 0);
    this.sentCount--;
  }

  // Callbacks from the links (the `Caller` interface).

  admits(call: Call, bytes: number): boolean {
    const isLong = bytes > forwardedBatchBytes;
    // The reply to a write may be the only copy of what it has removed.
    const isOwed = call.writes || bytes <= forwardedSlackBytes;
    const isKept =
      this.wants(call, bytes) &&
      (!isLong || this.client.reserve(bytes - call.arrivedBytes, isOwed));
    if (isLong) this.noteArrived(call, isKept ? bytes : 0);
    return isKept;
  }

  private noteArrived(call: Call, bytes: number): void {
    if (!this.isClosed) this.arrivingBytes += bytes - call.arrivedBytes;
    call.arrivedBytes = bytes;
  }

  private wants(call: Call, bytes: number): boolean {
    if (this.isClosed || bytes > (call.replyBytesMax ?? this.client.replyBytesMax)) return false;
    // Short replies are always accepted, because the limit on outstanding calls (`window`) bounds their total size.
    if (bytes <= forwardedBatchBytes) return true;
    const isFirst = call === this.oldest;
    const backlog = this.client.unreadBytes + (isFirst ? 0 : this.heldBytes + bytes);
    // A read can be repeated when the client has caught up, unless a later write may have changed its result.
    const isRepeatable = call.slot >= 0 && this.lastWrite === undefined;
    if (backlog <= (isRepeatable ? repliesAheadBytesMax : forwardedBacklogBytesMax)) return true;
    // No write may start while the rest of this reply is skipped.
    this.isRecovering = true;
    return false;
  }

  beginPieces(call: Call): boolean {
    const isNext = call === this.oldest && call.collect === undefined;
    if (!isNext || !this.client.beginPieces()) return false;
    this.noteArrived(call, 0);
    this.inPieces = call;
    return true;
  }

  onPiece(bytes: Uint8Array, start: number, end: number): void {
    this.client.output(bytes, start, end);
  }

  onLastPiece(call: Call, link: ReportingLink, replyBytes: number): void {
    this.inPieces = undefined;
    this.takeBack(call);
    if (this.isClosed) return;
    this.fitWindow(replyBytes);
    if (call.writes) link.writes = "unconfirmed";
    this.shift(call);
    this.client.endPieces();
    this.deliver();
  }

  /**
   * If the client's connection has its own reply size limit, trigger that limit, so that the connection reports the
   * oversized reply in its usual way.
   */
  onTooLarge(): void {
    if (Number.isFinite(this.client.replyRoom)) this.client.reserve(Number.POSITIVE_INFINITY);
  }

  onSkipped(call: Call, bytes: number): void {
    this.takeBack(call);
    this.fitWindow(bytes);
    const { replyBytesMax = this.client.replyBytesMax } = call;
    call.isTooLong = bytes > replyBytesMax;
    // The command has run, but its reply was discarded. Only a read can be repeated to get the reply again.
    if (call.writes) this.abandon(call);
    else if (call.isTooLong) this.answer(call, tooLong(replyBytesMax));
    else if (call.slot < 0) this.abandon(call);
    else this.repeat(call);
  }

  onReply(call: Call, link: ReportingLink, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (!this.admits(call, length)) {
      this.onSkipped(call, length);
      return;
    }
    this.takeBack(call);
    this.fitWindow(length);
    if (call.writes) link.writes = "unconfirmed";
    if (call.collect !== undefined) this.answer(call, bytes.slice(start, end));
    else if (call !== this.oldest) this.hold(call, bytes, start, end);
    else {
      this.shift(call);
      this.client.output(bytes, start, end);
      if (this.heldBytes > 0) this.deliver();
    }
  }

  onRefused(call: Call, link: ReportingLink, text: string): void {
    this.takeBack(call);
    // The owner had no memory to queue the script. Retry without the transaction, since the script may then run, and
    // may free memory.
    if (call.guard === "transaction" && text.startsWith("OOM ")) {
      call.guard = "probe";
      call.memoryError = text;
      this.repeat(call);
      return;
    }
    const refusal = refusalIn(text);
    if (call.slot < 0 || refusal === undefined) {
      this.fail(call, text);
      return;
    }
    // Redis 7.0 closes the connection after this error. Close it now, or the outcome of the next write on it would be
    // unknown.
    if (call.renew !== undefined && text.startsWith("UNBLOCKED")) link.close(text);
    const { kind, address } = refusal;
    if (kind === "ASK" || text.includes("TRYAGAIN")) this.shards.noteKeysMoving();
    const id = address === undefined ? undefined : this.shards.find(address, link.ownerId);
    call.redirect = id === undefined ? undefined : { id, asks: kind === "ASK" };
    this.retry(
      call,
      link,
      /^(?:EXECABORT.*: )?(?:MOVED|ASK|TRYAGAIN)/.test(text) ? beingMoved : text,
    );
  }

  onDenied(call: Call, link: ReportingLink, text: string): void {
    this.takeBack(call);
    this.failDenied(call, link, text);
  }

  private failDenied(call: Call, link: ReportingLink, text: string): void {
    const address = this.shards.addressOf(link.ownerId);
    const name = address === undefined ? link.ownerId : `${address.host}:${address.port}`;
    this.fail(call, `ERR The node ${name} refuses this client: ${text}`);
    this.client.onDenied();
  }

  onLost(call: Call, link: ReportingLink, wasSent: boolean): void {
    this.takeBack(call);
    call.redirect = undefined;
    if (wasSent && call.renew === undefined) call.losses++;
    // A write that was sent may have run. A read that repeatedly loses its link may itself be causing the
    // disconnections.
    if ((wasSent && call.writes) || call.losses >= forwardLossesMax) this.abandon(call);
    else if (call === this.inPieces) this.abandon(call);
    else if (call.slot < 0)
      this.failUnreached(call, `ERR The connection to the node was lost: ${link.loss}`);
    else this.retry(call, link, link.loss ?? "");
  }

  settle(link?: ReportingLink): void {
    if (this.isClosed) return;
    this.deliver();
    if (this.isRecovering && this.sentCount === 0 && !this.isSleeping) this.recover();
    this.client.proceed();
    this.pacing.update(link);
  }

  /**
   * Adjusts the limit on outstanding calls, so that replies of this size would total about `forwardedWindowBytes` at
   * most.
   */
  private fitWindow(replyBytes: number): void {
    if (replyBytes * this.window > forwardedWindowBytes)
      this.window = Math.ceil(forwardedWindowBytes / replyBytes);
    else if (this.window < forwardedCallsMax) this.window++;
  }

  // Delivering replies.

  private answer(call: Call, reply: Uint8Array, start = 0, end = reply.length): void {
    call.state = CallState.Answered;
    call.reply = reply;
    call.replyStart = start;
    call.replyEnd = end;
    if (!this.isClosed) this.heldBytes += end - start;
  }

  /** Copies a reply that must wait for earlier ones. Short replies share a buffer, which saves an allocation each. */
  private hold(call: Call, bytes: Uint8Array, start: number, end: number): void {
    this.shortReplies ??= new ByteSink();
    const { shortReplies } = this;
    if (this.heldBytes === 0) shortReplies.length = 0;
    const at = shortReplies.length;
    if (at + end - start > shortRepliesBytesMax) this.answer(call, bytes.slice(start, end));
    else {
      shortReplies.appendPart(bytes, start, end);
      this.answer(call, shortReplies.buffer, at, shortReplies.length);
    }
  }

  private fail(call: Call, text: string): void {
    this.answer(call, errorBytes(text));
    call.state = CallState.Failed;
  }

  private failUnreached(call: Call, text: string): void {
    this.fail(call, text);
    call.isUnreached = true;
  }

  private deliver(): void {
    for (let call = this.oldest; call !== undefined; call = this.oldest) {
      const { reply, replyStart, replyEnd, state, collect } = call;
      if (state === CallState.Fatal)
        this.client.giveUp("no correct reply can be given for a forwarded command");
      if (reply === undefined) return;
      this.heldBytes -= replyEnd - replyStart;
      this.shift(call);
      if (collect === undefined) this.client.output(reply, replyStart, replyEnd);
      else collect(reply);
    }
  }

  private shift(call: Call): void {
    assert(call === this.oldest, "replies leave in the order of the commands");
    this.requestBytes -= call.end - call.start;
    if (call === this.lastWrite) this.lastWrite = undefined;
    this.answeredBatch = call.batch;
    this.pool.give(call);
    if (++this.head < this.calls.length && this.head < forwardedCallsFirst) return;
    if (this.head < this.calls.length) this.calls = this.calls.slice(this.head);
    else while (this.calls.length > 0) this.calls.pop();
    this.head = 0;
    if (this.calls.length === 0) this.isRecovering = this.isChecked = false;
  }

  // Recovering from refused calls.

  private retry(call: Call, link: ReportingLink | undefined, reason: string): void {
    if (this.patience.allowsRetry(call, link, reason)) this.repeat(call);
    else this.fail(call, `CLUSTERDOWN Slot ${call.slot} is not served: ${reason}`);
  }

  /**
   * Gives up on the call, so that the client is disconnected after the earlier replies. No later command may start,
   * because it could run without this one, or before it.
   */
  private abandon(call: Call): void {
    call.state = CallState.Fatal;
    this.isRecovering = true;
  }

  private repeat(call: Call): void {
    call.state = CallState.Waiting;
    this.isRecovering = true;
  }

  private recoverSoon(): void {
    if (this.isRecovering) return;
    this.isRecovering = true;
    if (this.sentCount === 0) this.node.system.soon(() => this.settle());
  }

  /** Resends the oldest outstanding call. The next call is resent only after this one has been answered. */
  private recover(): void {
    assert(this.sentCount === 0, "who has overtaken whom is known only when all calls are back");
    if (!this.isChecked) {
      this.isChecked = true;
      this.failOvertakenScripts();
      this.heldBytes -= undoOvertaking(this.calls.slice(this.head));
      this.deliver();
    }
    const call = this.oldest;
    // If too many replies are unread, recovery resumes when the client has read them.
    if (call === undefined || this.client.unreadBytes > repliesAheadBytesMax) return;
    // The first two retries are immediate, because MOVED followed by ASK is normal for a key that has just migrated.
    if (call.refusals <= 2) this.resend(call);
    else {
      this.isSleeping = true;
      this.shards.after(backOff(1, forwardRetryMsMax, call.refusals - 3), () => {
        this.isSleeping = false;
        if (!this.isClosed) this.resend(call);
      });
    }
  }

  /**
   * A script that was refused for lack of memory cannot be retried once a later write to its slot has run. Answers such
   * scripts with the owner's OOM error, which is a correct reply.
   */
  private failOvertakenScripts(): void {
    const writtenSlots = new Set<number>();
    for (const call of this.calls.slice(this.head).reverse()) {
      if (call.writes && call.state === CallState.Answered) writtenSlots.add(call.slot);
      else if (call.memoryError !== undefined && writtenSlots.has(call.slot))
        this.fail(call, call.memoryError);
    }
  }

  private resend(call: Call): void {
    const link = this.route(call);
    this.patience.noteResent();
    if (call.renew !== undefined) {
      this.requestBytes -= call.end - call.start;
      call.bytes = call.renew();
      call.start = call.keyStart = call.keyEnd = 0;
      call.end = call.bytes.length;
      this.requestBytes += call.end;
    }
    if (link !== undefined) this.send(call, link);
    else {
      call.redirect = undefined;
      this.retry(call, undefined, "its owner cannot be reached");
      this.node.system.soon(() => this.settle());
    }
  }
}

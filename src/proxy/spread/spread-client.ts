/**
 * Drives one plain (cluster-unaware) client whose commands are forwarded individually to several shards ("spread"
 * mode).
 */
import { ClientFlag } from "../../../assembly/abi.ts";
import { messageOf } from "../../base/attempt.ts";
import {
  forwardedBatchBytes,
  forwardedCallsMax,
  forwardedSlackBytes,
  forwardedWindowBytes,
  hostReplyCopies,
  readAheadBytesMax,
} from "../../base/limits.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { Login, PlainClient } from "../../node/clients/plain-client.ts";
import { noteGarbage } from "../../node/system.ts";
import { openLocal } from "../local-client.ts";
import { isOutdated } from "../owners/login.ts";
import type { Shard } from "../owners/shards.ts";
import { Asker, type SpreadParts } from "./asker.ts";
import { isTimeoutReply, unblockAtOnce } from "./blocking.ts";
import type { Call } from "./call.ts";
import type { ClientLinks } from "./client-links.ts";
import { Dispatch, type Turns } from "./dispatch.ts";
import { Feeds } from "./feeds.ts";
import { Home } from "./home.ts";
import { type LateFlushes, Output } from "./output.ts";
import { Pipeline, type PipelineClient } from "./pipeline.ts";
import { RequestReader } from "./request.ts";

export interface SharedParts extends SpreadParts {
  /** All clients in spread mode. `listeners` is the subset that has subscriptions on other nodes. */
  readonly clients: Set<SpreadClient>;
  readonly listeners: Set<SpreadClient>;
  /** The clients whose input has ended, but whose last commands have not. */
  readonly leaving: Set<SpreadClient>;
  readonly lateFlushes: LateFlushes;
}

const silent = ClientFlag.ReplyOff | ClientFlag.ReplySkip;

/**
 * A plain client of a cluster with several shards. Decides when the client's next command may start, and when to pause
 * and resume reading its input.
 */
export class SpreadClient implements PlainClient, PipelineClient, Turns {
  replyBytesMax = 0;
  joinedBytes = 0;
  private hasInputEnded = false;
  private readonly reader = new RequestReader();
  private readonly home: Home;
  private readonly links: ClientLinks;
  private readonly pipeline: Pipeline;
  private readonly asker: Asker;
  private readonly dispatch: Dispatch;
  private ownFeeds: Feeds | undefined;
  private parts: Iterator<Call> | undefined;
  /**
   * True while the current command must finish before the next one starts. `isAwaiting` is true while its promise is
   * pending, and `isBlocked` if it may block indefinitely.
   */
  private isAlone = false;
  private isAwaiting = false;
  private isBlocked = false;
  /** The CLIENT REPLY OFF and SKIP flags, as they were before the current command started. */
  private silence = 0;
  private isProceeding = false;
  private isResumeDue = false;
  private isPaused = false;
  /**
   * True if the client's login is no longer valid. The client starts no more commands, and is closed once the
   * outstanding ones have been answered.
   */
  private mustLogInAgain = false;
  private isRetired = false;
  /** True once this node stops. The client then starts no more commands, whatever its state. */
  private isFinishing = false;
  private isClosed = false;
  /** Number of bytes that this client has added to the node's count of client memory. */
  private countedBytes = 0;
  /** True if no command, and no part of one, has started or been answered since the last `reportLeft`. */
  private isStalled = false;

  /** Opens a client. Returns undefined if there is no memory for it, or if its user is missing or disabled. */
  static open(shared: SharedParts, link: ClientLink, login?: Login): SpreadClient | undefined {
    let opened: SpreadClient | undefined;
    const out = new Output(link, {
      heldBytes: () => opened?.heldBytes ?? 0,
      onEnd: () => opened?.end(),
    });
    const client = openLocal(shared.node, out, "one slot", login);
    if (client === undefined) return undefined;
    opened = new SpreadClient(shared, link, out, new Home(shared.node, client));
    return opened;
  }

  private constructor(
    private readonly shared: SharedParts,
    private readonly link: ClientLink,
    private readonly out: Output,
    home: Home,
  ) {
    this.home = home;
    this.pipeline = new Pipeline(shared, this, link.remoteAddress, home.profile());
    this.links = this.pipeline.links;
    this.asker = new Asker(shared, home.client, this.links, this.pipeline);
    this.dispatch = new Dispatch(this.asker, home, this.pipeline, this);
    home.client.onCaughtUp = () => this.proceed();
    home.client.unblockForwarded = (id, fails) => unblockAtOnce(this.asker, id, fails);
    shared.clients.add(this);
  }

  // Events from the client's connection.

  receive(chunk: Uint8Array): void {
    if (this.isClosed) return;
    const { client } = this.home;
    client.inputBytes += chunk.length;
    client.lastActiveMs = this.shared.node.clock.monotonicMs();
    const bufferBytes = chunk.length > forwardedBatchBytes ? 2 * chunk.length : 0;
    this.shared.node.system.garbage?.add(chunk.length + bufferBytes, bufferBytes);
    this.reader.push(chunk, this.pipeline.isEmpty && !this.isAlone && this.parts === undefined);
    this.proceed();
  }

  renewLogin(): void {
    if (this.isClosed) return;
    this.links.renewLogin();
    this.ownFeeds?.checkLogin();
  }

  /** A retired client may finish its transaction. One that can only listen would lose messages, and gain nothing. */
  private get mustStayOpen(): boolean {
    const { flags } = this.home;
    const isListening = (flags & ClientFlag.Subscribed) !== 0 && this.links.profile.protocol === 2;
    return isListening || (flags & ClientFlag.Multi) !== 0 || this.dispatch.transaction.isWatching;
  }

  retire(): void {
    if (this.isRetired) return;
    this.isRetired = true;
    this.resumeSoon();
  }

  finish(): void {
    if (this.isClosed) return;
    this.isFinishing = true;
    // Closing the link could lose an element that is on its way, so the owner must end the wait. This is repeated at
    // each call, because the request can overtake the blocking command.
    const waitsForKey = this.isBlocked && !this.asker.isInWait;
    if (waitsForKey) unblockAtOnce(this.asker, this.home.client.id, false);
    this.resumeSoon();
  }

  onDrained(): void {
    this.shared.node.lifecycle.onDrained(this.home.client);
    this.pipeline.settle();
  }

  onPeerDone(): void {
    if (this.isBlocked) this.out.destroy();
  }

  onInputEnd(): void {
    this.hasInputEnded = true;
    this.proceed();
    if (!this.isClosed) this.shared.leaving.add(this);
  }

  /**
   * Called at each cron after the end of the input. A pause between two crons costs the client no write. `isCrowded`
   * says that so many clients are in this state that they are probably gone, and must not keep others out.
   */
  reportLeft(isCrowded: boolean): void {
    const isStalled = this.isStalled && this.link.pendingBytes === 0;
    this.isStalled = true;
    if (isCrowded && isStalled) this.out.closeAfterSending();
    else for (const link of this.links.busy) link.reportLeft();
  }

  close(): void {
    this.end();
    this.shared.node.lifecycle.close(this.home.client);
  }

  private end(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.pipeline.close();
    this.links.close();
    this.ownFeeds?.close();
    this.shared.clients.delete(this);
    this.shared.blocked.delete(this.home.client.id);
    this.shared.listeners.delete(this);
    this.shared.leaving.delete(this);
    this.shared.node.clients.memory.add(-this.countedBytes);
  }

  /**
   * Marks the client as active while it waits for a forwarded command, so that it does not count as idle. Called about
   * twice a second.
   */
  noteWaiting(): void {
    if (this.isAwaiting || !this.pipeline.isEmpty)
      this.home.client.lastActiveMs = this.shared.node.clock.monotonicMs();
  }

  followFeeds(all: readonly Shard[]): void {
    // Drop no subscriptions while one may be awaiting confirmation, because it would look as if the client had
    // unsubscribed.
    const isSubscribing = this.isAlone || (this.home.flags & ClientFlag.Multi) !== 0;
    if (this.ownFeeds?.follow(all, !isSubscribing) !== false) return;
    this.ownFeeds.close();
    this.ownFeeds = undefined;
    this.shared.listeners.delete(this);
  }

  // Methods used by the pipeline and by running commands.

  get replyRoom(): number {
    return this.link.replyRoom ?? Number.POSITIVE_INFINITY;
  }

  get unreadBytes(): number {
    return this.link.pendingBytes;
  }

  /** Bytes of replies that cannot be sent yet. */
  private get heldBytes(): number {
    const { heldBytes, arrivingBytes } = this.pipeline;
    return (
      heldBytes + arrivingBytes + this.joinedBytes + this.asker.keptBytes + this.out.postponedBytes
    );
  }

  get feeds(): Feeds {
    this.shared.listeners.add(this);
    this.ownFeeds ??= new Feeds(this.asker, this.out, () => this.onDenied());
    return this.ownFeeds;
  }

  output(bytes: Uint8Array, start: number, end: number): void {
    this.isStalled = false;
    if (this.silence !== 0 || this.isClosed) return;
    // A wait that `finish` has ended gets no reply, because its own timeout has not passed.
    const mayBeTimeout = this.isFinishing && this.isBlocked && !this.out.isInPieces;
    if (mayBeTimeout && isTimeoutReply(bytes.subarray(start, end))) return;
    this.home.client.replyBytes += end - start;
    this.out.add(bytes, start, end);
  }

  /** A limit on replies is checked before the first byte leaves, so a client that has one gets only whole replies. */
  beginPieces(): boolean {
    const isLimited = Math.min(this.replyRoom, this.shared.node.limits.replyBytesMax) < Infinity;
    if (!isLimited) this.out.beginPieces();
    return !isLimited;
  }

  endPieces(): void {
    this.out.endPieces();
  }

  /** The reply is copied as its buffer grows, and again when it is sent. */
  hasRoomToJoin(bytes: number): boolean {
    if (bytes <= forwardedSlackBytes) return true;
    return bytes * hostReplyCopies <= this.shared.node.limits.roomBytes + this.joinedBytes;
  }

  noteGarbage(bytes: number): void {
    noteGarbage(this.shared.node.system, bytes);
  }

  reserve(bytes: number, isOwed = false): boolean {
    const { limits } = this.shared.node;
    const { client } = this.home;
    if (bytes <= (isOwed ? limits.ownRoom(client) : limits.replyRoom(client))) return true;
    limits.closeForOutput(client);
    return false;
  }

  /**
   * Called when an owner refuses the login. If this node would now refuse it too, the client is closed, because it
   * could open no new links and would work on only some shards.
   */
  onDenied(): void {
    if (!isOutdated(this.shared.node, this.links.profile)) return;
    this.mustLogInAgain = true;
    this.resumeSoon();
  }

  giveUp(reason: string): void {
    const { node, counts } = this.shared;
    if (this.isClosed) return;
    if (!this.hasInputEnded) counts.unknownFates++;
    if (node.log.shows("verbose"))
      node.log.verbose(
        `Closing client, as ${reason}: ${node.clients.describeForLog(this.home.client)}`,
      );
    this.out.closeAfterSending();
  }

  addParts(parts: Iterator<Call>): void {
    this.parts = parts;
  }

  runAlone(): void {
    this.isAlone = true;
    this.silence = this.home.flags & silent;
  }

  await(reply: Promise<Uint8Array | undefined>, blocks: boolean): void {
    this.isAwaiting = true;
    this.isBlocked = blocks;
    if (blocks && !this.isClosed) this.shared.blocked.set(this.home.client.id, this.asker);
    reply.then(
      (bytes) => {
        this.isAwaiting = false;
        this.asker.keptBytes = 0;
        if (bytes !== undefined) this.output(bytes, 0, bytes.length);
        this.proceed();
      },
      (fault) => this.onFault(fault),
    );
  }

  /**
   * Handles an internal error. An error in the forwarding code closes only this client. An error inside a locally
   * running command is rethrown, because the data can no longer be trusted.
   */
  private onFault(fault: unknown): void {
    const { clients, log } = this.shared.node;
    if (fault instanceof WebAssembly.RuntimeError || clients.call.client !== undefined) throw fault;
    log.warning(`Closing a plain client after an internal error: ${messageOf(fault)}`);
    this.giveUp("its command has failed");
  }

  // Starting commands and controlling the flow of input.

  proceed(): void {
    if (this.isProceeding || this.isClosed) return;
    const { out } = this;
    this.isProceeding = out.gathers = true;
    let needsInput = false;
    try {
      needsInput = this.startCommands();
    } catch (fault) {
      this.onFault(fault);
    }
    if (this.pipeline.isWithinBatch) this.shared.lateFlushes.add(out);
    else out.flush();
    this.isProceeding = out.gathers = false;
    if (!this.isClosed) this.checkBounds(needsInput);
    if (!this.hasInputEnded || this.isClosed) return;
    if (this.isBlocked || (needsInput && this.pipeline.isEmpty)) out.closeAfterSending();
  }

  /** Starts as many commands as possible. Returns true if it stopped because the next command has not arrived yet. */
  private startCommands(): boolean {
    const { reader, pipeline, home } = this;
    const { configuration, limits, clients } = this.shared.node;
    const bulkBytesMax = configuration.get("proto-max-bulk-len");
    this.replyBytesMax = Math.min(bulkBytesMax + forwardedWindowBytes, limits.replyBytesMax);
    // Wait if this node is in the middle of a command. A local command must run immediately, while the client flags set
    // for it still apply.
    if (clients.call.client !== undefined) return this.resumeSoon();
    for (let count = 0; !this.isClosed && pipeline.hasRoom; count++) {
      if (count > forwardedCallsMax) return this.resumeSoon();
      if (this.parts !== undefined) {
        const part = this.parts.next();
        if (part.done === true) this.parts = undefined;
        else pipeline.add(part.value);
        this.isStalled = false;
        continue;
      }
      if (this.isAlone && !this.endAlone()) return false;
      if (this.mustLogInAgain || this.isFinishing || (this.isRetired && !this.mustStayOpen)) {
        if (pipeline.isEmpty) this.out.closeAfterSending();
        return false;
      }
      const request = reader.peek(bulkBytesMax, (home.flags & ClientFlag.NeedsAuth) === 0);
      if (reader.isMalformed && pipeline.isEmpty) {
        home.receive(reader.rest());
        if (!this.isClosed) this.out.closeAfterSending();
      }
      if (request === undefined) return !reader.isMalformed;
      if (!this.dispatch.start(request)) return false;
      reader.consume();
      this.isStalled = false;
    }
    return false;
  }

  /** Cleans up after a command that had to run alone. Returns false if that command has not finished yet. */
  private endAlone(): boolean {
    const { home, links } = this;
    if (this.isAwaiting || home.isBusy || !this.pipeline.isEmpty) return false;
    if (this.isBlocked) this.shared.blocked.delete(home.client.id);
    this.isAlone = this.isBlocked = false;
    // CLIENT REPLY SKIP applies to one command. If that command did not run locally, the flag must be cleared here.
    if ((this.silence & ClientFlag.ReplySkip) !== 0 && !home.hasRun)
      home.setFlag(ClientFlag.ReplySkip, false);
    home.hasRun = false;
    this.silence = home.flags & silent;
    const { transaction } = this.dispatch;
    if ((home.flags & ClientFlag.Multi) === 0 && transaction.bytes > 0)
      transaction.forgetCommands();
    if (links.changeProfile(home.profile())) transaction.onProfileChanged();
    return true;
  }

  private resumeSoon(): false {
    if (this.isResumeDue) return false;
    this.isResumeDue = true;
    this.shared.node.system.soon(() => {
      this.isResumeDue = false;
      this.proceed();
    });
    return false;
  }

  /**
   * Enforces the client's buffer limits, and pauses or resumes reading. Reading continues while the client has unread
   * replies, because many clients send a whole pipeline before they read any.
   */
  private checkBounds(needsInput: boolean): void {
    const { link } = this;
    const { node } = this.shared;
    const { client } = this.home;
    const inputBytes = this.reader.length + this.dispatch.transaction.bytes;
    const { requestBytes } = this.pipeline;
    const bytes = inputBytes + requestBytes + this.heldBytes;
    if (bytes !== this.countedBytes) node.clients.memory.add(bytes - this.countedBytes);
    this.countedBytes = bytes;
    if (inputBytes > node.limits.queryBytesMax) {
      const description = node.clients.describeForLog(client);
      node.log.warning(`Closing client that reached max query buffer length: ${description}`);
      node.diagnostics.stats.clientsClosedForInput++;
      node.clients.drop(client);
      return;
    }
    client.forwardedInputBytes = inputBytes + requestBytes;
    if (this.heldBytes > 0 && this.heldBytes > this.replyRoom) node.limits.closeForOutput(client);
    else if (this.out.pendingBytes > 0) node.limits.checkOutput(client);
    else node.limits.checkMemory(client);
    const pauses = !needsInput && this.reader.length > readAheadBytesMax && link.pendingBytes === 0;
    if (pauses === this.isPaused || this.isClosed) return;
    this.isPaused = pauses;
    if (pauses) link.pauseReading();
    else link.resumeReading();
  }
}

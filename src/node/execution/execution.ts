import { Frame, Region, Stat, Yield } from "../../../assembly/abi.ts";
import { assert, unreachable } from "../../base/assert.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { Engine } from "../../engine/engine.ts";
import { headBytesMax, type InputRegion } from "../../engine/memory.ts";
import { type Client, ClientState } from "../clients/client.ts";
import type { CurrentCall } from "../clients/current-call.ts";
import type { TurnShare } from "../clients/turn-share.ts";
import { Observers } from "../observers.ts";
import { Blocking } from "./blocking.ts";
import { HostCommands } from "./host-commands.ts";
import { Parking } from "./parking.ts";
import type { ExecutionParts, Question, Router } from "./parts.ts";
import { QuickCalls } from "./quick-calls.ts";
import { Replies } from "./replies.ts";
import { Timing } from "./timing.ts";
import { TurnEnd } from "./turn-end.ts";

/**
 * Runs client input through the engine and sends the replies: see "One socket read" in docs/contributing/engine.md.
 * Only one client is served at a time. Work for other clients is deferred to the end of the event loop iteration.
 *
 * Commands that run entirely in the engine allocate nothing in the host.
 */
export class Execution {
  /** See `Replies.flushed`. */
  readonly flushed: Replies["flushed"];
  /** A replica has sent an empty line: it is alive, and loading. */
  readonly replicaNewline = new Observers<Client>();
  /**
   * Called when others are served in the middle of a script, for work that otherwise waits for the next turn. With
   * false, only other nodes are served, and no command may run.
   */
  readonly duringScript = new Set<(servesClients: boolean) => void>();
  /** A turn has ended with another `Stat.DueMs` than `knownDueMs`, which the cron keeps. */
  readonly dueChanged = new Observers();
  knownDueMs = 0;
  /** Undefined without cluster mode. */
  private router: Router | undefined;
  private gather: ((question: Question) => void) | undefined;
  private readonly engine: Engine;
  private readonly call: CurrentCall;
  private readonly timing: Timing;
  private readonly replies: Replies;
  private readonly turnEnd: TurnEnd;
  private readonly parking: Parking;
  private readonly turnShare: TurnShare<Client>;
  private readonly blocking: Blocking;
  private readonly hostCommands: HostCommands;
  private readonly quick: QuickCalls;

  constructor(private readonly node: ExecutionParts) {
    this.engine = node.engine;
    const { call } = node.clients;
    const timing = new Timing(node, call);
    const replies = new Replies(node);
    const turnEnd = new TurnEnd(call, () => this.endTurn());
    const parking = new Parking(node, { call, replies, turnEnd, running: this });
    const parts = { call, timing, replies, turnEnd, parking };
    this.flushed = replies.flushed;
    this.call = call;
    this.timing = timing;
    this.replies = replies;
    this.turnEnd = turnEnd;
    this.parking = parking;
    this.turnShare = parking.turnShare;
    this.blocking = new Blocking(node, parts);
    this.hostCommands = new HostCommands(node, parts);
    this.quick = new QuickCalls(node, timing, replies);
  }

  /** Called once, by the cluster. */
  routeWith(router: Router): void {
    this.router = router;
  }

  /** Called once in cluster mode, with the function that asks all shards. */
  gatherWith(gather: (question: Question) => void): void {
    this.gather = gather;
  }

  /** Called once, by replication: see `QuickCalls.runReplconf`. */
  runReplconfWith(run: (client: Client) => boolean): void {
    this.quick.runReplconf = run;
  }

  // Input.

  /** Executes bytes from a client's connection. The view is copied if the client must wait. */
  receive(client: Client, chunk: Uint8Array): void {
    const { call } = this;
    if (client.state !== ClientState.Ready || call.client !== undefined) {
      this.parking.holdInput(client, chunk);
      return;
    }
    call.chunk = chunk;
    this.beginRead(client, chunk.length);
    if (chunk.length <= Region.Input) {
      this.run(client, this.engine.execute(client.handle, chunk, call.nowMs));
    } else {
      this.receivePieces(client, chunk);
    }
    this.endTurn();
  }

  /**
   * Returns the memory that the client's next bytes may be read into; undefined if they must be passed to `receive`.
   */
  directInput(client: Client): InputRegion | undefined {
    if (client.state !== ClientState.Ready || this.call.client !== undefined) return undefined;
    return this.engine.directInput(client.handle, client.sendsLargeArguments);
  }

  /** Does the same as `receive` with `length` bytes that were read into the region from `directInput`. */
  receiveDirect(client: Client, length: number): void {
    const { engine } = this;
    const isRest = engine.holdsInput(client.handle);
    // The shared region has the input of others then, which the slow log must not show.
    if (isRest) this.call.chunk = noCommands;
    this.beginRead(client, length);
    this.run(client, engine.executeDirect(client.handle, length, this.call.nowMs));
    // TLS decrypts whole records, which would not fit into the head.
    if (!isRest)
      client.sendsLargeArguments =
        length >= headBytesMax && !client.link.usesTls && engine.awaitsLongArgument(client.handle);
    this.endTurn();
  }

  private beginRead(client: Client, length: number): void {
    const { node, call } = this;
    call.beginSegment();
    const started = call.segmentStartMs;
    this.turnShare.begin(started);
    client.lastActiveMs = started;
    client.inputBytes += length;
    const { stats } = node.diagnostics;
    stats.reads++;
    stats.netInputBytes += length;
    call.inputLength = length;
    call.chunkCommands = 0;
    call.client = client;
    // After the line above: what this does to clients, also to the current one, then waits for the end of the turn.
    this.checkDeadline();
    if (client.kind === "replica" && call.input()[0] === newline) {
      this.replicaNewline.notify(client);
    }
  }

  /** Called before the current client's commands begin, or continue after a wait. */
  checkDeadline(): void {
    const { router } = this;
    const nowMs = this.call.segmentStartMs;
    if (router !== undefined && nowMs >= router.deadlineMs) router.onDeadline(nowMs);
  }

  private receivePieces(client: Client, chunk: Uint8Array): void {
    const { call } = this;
    for (let at = 0; at < chunk.length; at += Region.Input) {
      const piece = chunk.subarray(at, at + Region.Input);
      if (client.state !== ClientState.Ready) {
        this.parking.holdInput(client, chunk.subarray(at));
        return;
      }
      call.client = client;
      call.beginSegment();
      this.run(client, this.engine.execute(client.handle, piece, call.nowMs));
    }
  }

  /** Resumes the engine after each yield until the client's input is used up or the client must wait. */
  run(client: Client, first: Yield | -1, measuredBefore = 0): void {
    const { call, parking } = this;
    const { publisher } = this.node;
    let yielded = first;
    const startedMs = call.segmentStartMs;
    // The engine counts a host command when it resumes after it.
    let measuredCommands = measuredBefore;
    for (;;) {
      this.timing.measure(client, measuredCommands);
      measuredCommands = 0;
      switch (yielded) {
        case Yield.Idle:
          this.replies.flushOutput(client);
          if (client.link.pendingBytes > 0) parking.afterRun(client);
          return;
        case Yield.Flush:
          this.replies.flushOutput(client);
          if (this.node.clients.blocked.hasReady) {
            this.engine.park(client.handle);
            this.blocking.serveReady();
          }
          if (parking.parkIfCongested(client)) return;
          break;
        case Yield.Host:
          // A transaction that has ended its subscriptions does not yield for the messages that it has caused.
          if (publisher.holdsMessages && publisher.isReleaseDue) {
            this.replies.flushOutput(client);
            if (client.closed) return;
          }
          if (!this.quick.run(client, this.router)) {
            if (!this.hostCommands.run(client)) return;
          } else if (client.closed) {
            this.replies.flushOutput(client);
            return;
          }
          if (publisher.holdsMessages && publisher.isReleaseDue) this.replies.flushOutput(client);
          measuredCommands = 1;
          break;
        case Yield.Slice:
          // The time that was just measured belongs to the slots that the engine has reported.
          if (this.node.diagnostics.slotUsage.isEnabled) this.replies.takeEvents();
          break;
        case Yield.Redirect:
          if (!this.hostCommands.redirect(client, this.router)) {
            parking.closeForEngine(client);
            return;
          }
          measuredCommands = 1;
          break;
        case Yield.Close:
          parking.closeForEngine(client);
          return;
        case Yield.Paused:
          client.hostCommand = "";
          // A client that waits for a snapshot is not read: its commands run even if it has closed the connection
          // meanwhile.
          parking.parkAs(
            client,
            this.isPaused(client) ? ClientState.Paused : ClientState.Congested,
          );
          if (!client.closed) this.node.pauses.hold(client);
          return;
        case Yield.Blocked:
          this.blocking.block(client);
          return;
        case Yield.Gather:
          assert(this.gather !== undefined, "a query for other shards without a cluster");
          this.blocking.awaitParts(client, this.gather);
          return;
        case -1:
          parking.closeForInputLimit(client);
          return;
        default:
          unreachable(yielded);
      }
      const endedMs = this.timing.hostEndedMs;
      const hasTime = yielded === Yield.Host && endedMs > call.segmentStartMs;
      call.segmentStartMs = hasTime ? endedMs : this.node.clock.monotonicMs();
      const isOver =
        yielded === Yield.Host
          ? this.turnShare.isOverForHostCommands(call.segmentStartMs, startedMs)
          : this.turnShare.isOver(call.segmentStartMs);
      // During a script there is no later turn.
      if (isOver && call.suspended === undefined && parking.yieldTurn(client, measuredCommands))
        return;
      // A transaction has one time from beginning to end: no key expires in the middle of it.
      if (this.engine.memory.frame[Frame.InsideExec] === 0) {
        call.nowMs = this.node.clock.wallMs(call.segmentStartMs);
      }
      yielded = this.engine.resume(client.handle, call.nowMs);
    }
  }

  /** Returns true if a pause holds the client, and not a snapshot. The link to the primary waits alike for both. */
  private isPaused(client: Client): boolean {
    return this.node.pauses.isInForce && client.kind !== "master";
  }

  // Turns.

  /** Ends the turn: there is no current client any more, and the actions that waited for that run. */
  endTurn(): void {
    const { turnEnd, call, node } = this;
    const { client } = call;
    call.clear();
    // What follows may change data, and a script is in the middle of its work.
    if (call.suspended !== undefined) return;
    if (client !== undefined) node.limits.checkMemory(client);
    if (node.clients.blocked.hasReady && !turnEnd.performing) this.blocking.serveReady();
    if (this.engine.memory.stats[Stat.LazyfreePending] !== 0) node.lazyFree.begin();
    if (this.engine.memory.stats[Stat.DueMs] !== this.knownDueMs) this.dueChanged.notify();
    if (turnEnd.isDue) turnEnd.run();
  }

  /** Runs `action` when there is no current client: at once, or at the end of the current call. */
  onTurnEnd(action: () => void): void {
    this.turnEnd.add(action);
  }

  /** Runs `action` as a turn of its own: clients that it releases continue after it. */
  asTurn(action: () => void): void {
    this.turnEnd.asTurn(action);
  }

  // A script that takes long.

  /** Prepares for `serveOthers`. The client is not read until its script ends, so it stays even if its peer leaves. */
  suspend(client: Client): void {
    this.engine.park(client.handle);
    this.call.suspended = client;
    if (client.closed) return;
    this.node.clients.setState(client, ClientState.Congested);
    client.link.pauseReading();
  }

  /** See `Router.scriptSilenceMs`. */
  get scriptSilenceMs(): number {
    return this.router?.scriptSilenceMs ?? Number.POSITIVE_INFINITY;
  }

  /** Serves the other nodes, and perhaps the other clients, in the middle of this client's script. */
  serveOthers(client: Client, servesClients: boolean): void {
    const { call } = this;
    const { nowMs } = call;
    this.replies.flushOutput(client);
    call.clear();
    if (servesClients) {
      this.parking.continueDuringScript(client);
      this.node.system.serveClients();
    }
    for (const work of this.duringScript) work(servesClients);
    this.router?.serveDuringScript(!servesClients);
    call.client = client;
    call.nowMs = nowMs;
    this.engine.scripts.continue();
  }

  endSuspension(client: Client): void {
    this.call.suspended = undefined;
    if (client.closed) return;
    this.node.clients.setState(client, ClientState.Ready);
    this.parking.unparkLater(client);
  }

  // For other parts.

  /** Sends the client's replies. The journal goes to the replicas at the end of the turn. */
  flushOutput(client: Client): void {
    this.replies.flushOutput(client);
  }

  /** Handles the key events since the last call. */
  takeEvents(): void {
    this.replies.takeEvents();
  }

  /**
   * Called when data has changed without a client's command: handles the key events, and serves clients whose keys are
   * ready.
   */
  afterChanges(): void {
    if (this.engine.eventsLength > 0) this.replies.takeEvents();
    if (this.node.clients.blocked.hasReady) this.turnEnd.add(() => undefined);
  }

  /** Continues a client that had to wait, as soon as there is no current client. */
  unparkLater(client: Client): void {
    this.parking.unparkLater(client);
  }

  /** Called when the transport has sent all pending bytes. */
  onDrained(client: Client): void {
    this.parking.onDrained(client);
  }

  /** Ends a client's wait for a key with this reply. Returns false if it was not waiting for one. */
  unblock(client: Client, reply: ReplyValue): boolean {
    return this.blocking.unblock(client, reply);
  }

  /** CLIENT UNBLOCK. Returns false if the client was not waiting. */
  unblockByCommand(client: Client, reply: ReplyValue | undefined): boolean {
    return this.blocking.unblockByCommand(client, reply);
  }
}

const newline = 0x0a;
const noCommands = new Uint8Array(0);

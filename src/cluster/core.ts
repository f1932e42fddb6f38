/**
 * The cluster core: the Redis Cluster protocol of one node as a pure state machine. It uses no sockets, files, clocks
 * or randomness except what the caller passes in, so the simulator runs the same code as the server.
 */

import { unreachable } from "../base/assert.ts";
import type { Prng } from "../base/prng.ts";
import { type BusMessage, NodeFlag } from "./bus/message.ts";
import { onAdmin } from "./commands/admin.ts";
import { ClusterQueries } from "./commands/queries.ts";
import { ClusterContext, noStats } from "./context.ts";
import { hasOpenMove } from "./durable/listed-slots.ts";
import { keepDurable } from "./durable/mode.ts";
import { Durable } from "./durable/state.ts";
import { newHardState } from "./durable/status.ts";
import type { ClusterEffect, LinkId } from "./effects.ts";
import { chooseElectorate, setBoxVoters } from "./electorate/choose.ts";
import { type ClusterEvent, isPublication } from "./events.ts";
import { noteLoadedFiles } from "./failover/bad-files.ts";
import { noteDeaths } from "./failover/death.ts";
import { advanceElection } from "./failover/election.ts";
import { countReplica, noteRefusedReplica, onReplicaAhead } from "./failover/hand-over.ts";
import { onStalled, updateHealth } from "./failover/health.ts";
import { noteLoadedSlots, noteSynchronized } from "./failover/held-data.ts";
import { noteOffset } from "./failover/lag.ts";
import { keepLease } from "./failover/lease.ts";
import { advanceManualFailover } from "./failover/manual-failover.ts";
import { setFileFollows, watchOwnFile } from "./failover/own-file.ts";
import type { ClusterConfig } from "./file/nodes-conf.ts";
import { fromConfig } from "./file/saved-state.ts";
import { dueWorkRoundsMax } from "./limits.ts";
import { onLinkOpened } from "./membership/handshake.ts";
import { applyIdentity } from "./membership/identity.ts";
import { onInboundOpened, onLinkClosed, onSendBufferExceeded } from "./membership/links.ts";
import { replicate } from "./membership/roles.ts";
import { isRoutineEffect, isRoutineEvent } from "./membership/settled.ts";
import { onShortPing } from "./membership/short-pings.ts";
import type { ClusterOptions } from "./options.ts";
import { publish, sendModule } from "./pubsub.ts";
import { onMessage } from "./receive.ts";
import { onDataLoaded, SlotPublisher } from "./slots/claims.ts";
import { ClusterNode, ClusterState } from "./state.ts";
import { onTick, tickSlackMs } from "./tick.ts";

export interface ClusterCoreOptions {
  readonly directives: ClusterOptions;
  /** The contents of nodes.conf. Null: there is no such file, and the node creates an ID. */
  readonly config: ClusterConfig | null;
  /** The current time, on the same clock as the `nowMs` that is passed to `handle`. */
  readonly nowMs: number;
}

export interface ClusterCoreModules {
  /** Random numbers for gossip and election delays. */
  readonly prng: Prng;
  /** Returns 40 random hexadecimal digits. The server uses a random source that makes unique IDs. */
  readonly makeNodeId: () => string;
}

export class ClusterCore {
  readonly queries: ClusterQueries;
  private readonly context: ClusterContext;
  private readonly slotPublisher = new SlotPublisher();
  /** Counts the events. What `queries` returns changes only with an event. */
  eventCount = 0;

  constructor(
    private readonly options: ClusterCoreOptions,
    { prng, makeNodeId }: ClusterCoreModules,
  ) {
    const { config, nowMs, directives } = options;
    const state = config === null ? newState(makeNodeId(), nowMs) : fromConfig(config, nowMs);
    this.context = new ClusterContext(directives, prng, makeNodeId, state);
    this.context.nowMs = nowMs;
    chooseElectorate(this.context);
    this.queries = new ClusterQueries(this.context);
  }

  /** How many milliseconds later than usual the next tick may come. */
  get tickSlackMs(): number {
    return tickSlackMs(this.context);
  }

  /** True if the last tick did all of its periodic work, false if it only sent pings. */
  get wasTickFull(): boolean {
    return this.context.lastFullTickMs === this.context.lastTickMs;
  }

  get isSettled(): boolean {
    return this.context.isSettled;
  }

  /**
   * When the lease to accept writes expires. From then on, the shell must send the `leaseEnded` event before it runs
   * any client command.
   */
  get leaseEndMs(): number {
    return this.context.leaseEndMs;
  }

  isLinkFromPrimary(linkId: LinkId): boolean {
    return this.context.myself.primary?.inboundLink?.id === linkId;
  }

  /**
   * The durable-mode state, or null if the mode is off. The shell reports the progress of the data directly to the
   * `DurableCore` in it, without events.
   */
  get durable(): Durable | null {
    return this.context.state.durable;
  }

  /**
   * Sets the difference between the wall clock and the clock of `handle`. It is used to convert the times that users
   * and other nodes see.
   */
  set wallOffsetMs(offsetMs: number) {
    this.context.wallOffsetMs = offsetMs;
  }

  /** Handles one event and returns its effects. `nowMs` must never decrease, and 0 must be long ago. */
  handle(event: ClusterEvent, nowMs: number): ClusterEffect[] {
    const { context } = this;
    context.nowMs = nowMs;
    this.eventCount++;
    const { isSettled: wasSettled } = context;
    if (!isRoutineEvent(context, event)) context.unsettle();
    this.dispatch(event);
    if (this.mayChangeState(event, wasSettled)) this.drawConclusions();
    keepLease(context);
    const effects = context.takeEffects();
    if (!effects.every(isRoutineEffect)) context.unsettle();
    return effects;
  }

  /**
   * Called after an event was handled. Returns false if the event has changed only timestamps and offsets, so that
   * follow-up work can be skipped.
   */
  private mayChangeState(event: ClusterEvent, wasSettled: boolean): boolean {
    if (event.kind === "shortPing") return false;
    if (event.kind === "tick") return this.wasTickFull;
    // A settled node skips the follow-up work for published messages, because the shell sends no fresh replication
    // facts before them. If one of their headers contained a change, the next tick acts on it.
    return !(wasSettled && isPublication(event));
  }

  private drawConclusions(): void {
    this.doDueWork();
    if (this.durable !== null) {
      keepDurable(this.context, this.durable);
      this.doDueWork();
    }
    this.publishSlots();
  }

  /**
   * Records our offset between two ticks (`lag.ts`). The shell calls it every `offsetSamplePeriodMs` while clients are
   * active.
   */
  sampleOffset(offset: number, nowMs: number): void {
    const { context } = this;
    context.nowMs = nowMs;
    noteOffset(context, context.myself, offset, context.state.state === "ok");
  }

  /**
   * Makes the node ignore received bus messages of this type number, for DEBUG DROP-CLUSTER-PACKET-FILTER. -1 turns the
   * filter off.
   */
  dropMessages(type: number): void {
    this.context.droppedType = type;
  }

  private dispatch(event: ClusterEvent): void {
    const { context } = this;
    switch (event.kind) {
      case "start":
        this.onStart();
        return;
      case "tick":
        if (context.newSlots !== undefined) noteSynchronized(context);
        onTick(context);
        return;
      case "stalled":
        onStalled(context);
        return;
      case "leaseEnded":
        // Nothing to do here: `handle` calls `keepLease` after every event.
        return;
      case "linkOpened":
        onLinkOpened(context, event.linkId, event.localIp, event.remoteIp);
        return;
      case "inboundOpened":
        onInboundOpened(context, event.linkId, event.localIp, event.remoteIp);
        return;
      case "linkClosed":
        onLinkClosed(context, event.linkId, event.reason);
        return;
      case "messages":
        this.onMessages(event.linkId, event.messages);
        return;
      case "shortPing":
        context.facts = { ...context.facts, offset: event.ownOffset };
        onShortPing(context, event.linkId, event.ping);
        return;
      case "sendBufferExceeded":
        onSendBufferExceeded(context, event.linkId, event.bytes);
        return;
      case "replication":
        context.facts = event.facts;
        noteSynchronized(context);
        watchOwnFile(context);
        context.due.manualFailover = context.manual.endMs !== 0;
        return;
      case "shardId":
        if (context.state.shardId !== event.shardId) context.due.save = true;
        context.state.shardId = event.shardId;
        return;
      case "site":
        context.site = {
          isUnfit: event.isUnfit,
          isSoleVoter: event.isSoleVoter === true,
          isAlone: event.isAlone === true,
        };
        setBoxVoters(context, event.voterIds, event.keepsVoters === true);
        // Recount the voters now. The lease and elections need the new count even during the startup delay, in which
        // `updateHealth` does not recount them.
        chooseElectorate(context);
        // The first check starts that delay, which must not begin before the data is loaded.
        if (context.health.firstCheckMs !== 0) context.due.updateHealth = true;
        return;
      case "durablePlan":
        if (this.durable !== null) this.durable.plan = event.plan;
        return;
      case "durableEnded":
        this.endDurable();
        return;
      case "absences":
        noteDeaths(context, event.deaths);
        context.silentBoxes.nodeIds = event.silentNodeIds;
        context.silentBoxes.toldMs = context.nowMs;
        context.due.failover = true;
        return;
      case "configured":
        this.onConfigured(event.options);
        return;
      case "dataLoaded":
        noteLoadedFiles(context, event.hasLostData === true, event.damage);
        noteLoadedSlots(context, event.slotsWithKeys);
        onDataLoaded(context, event.slotsWithKeys);
        return;
      case "dataRestored":
        context.state.sharedHistory = "";
        context.state.sharedOffset = 0;
        context.state.wasSetBack = false;
        setFileFollows(context, false);
        context.due.save = true;
        context.due.durable = true;
        return;
      case "historyShared":
        countReplica(context, event.replica);
        if (context.state.sharedHistory === event.replid) return;
        context.state.sharedHistory = event.replid;
        context.state.sharedOffset = event.offset ?? 0;
        context.due.save = true;
        return;
      case "replicaAhead":
        onReplicaAhead(context, event.leadBytes);
        return;
      case "replicaRefused":
        noteRefusedReplica(context, event.replica);
        return;
      case "publish":
        publish(context, event.body);
        return;
      case "sendModule":
        sendModule(context, event);
        return;
      case "resetStats":
        context.stats = noStats();
        return;
      case "shutdown":
        context.due.save = true;
        context.due.durable = true;
        return;
      case "admin":
        onAdmin(context, event.requestId, event.command);
        return;
      default:
        unreachable(event);
    }
  }

  /** Follow-up work is done after each message, so that the next one is applied to the resulting state. */
  private onMessages(linkId: LinkId, messages: readonly BusMessage[]): void {
    for (const message of messages) {
      onMessage(this.context, linkId, message);
      this.doDueWork();
    }
  }

  private onStart(): void {
    const { context, options } = this;
    const isNew = options.config === null;
    const what = isNew ? "No cluster configuration found" : "Node configuration loaded";
    context.log("notice", `${what}, I'm ${context.myself.id}`);
    applyIdentity(context.myself, context.options, null);
    context.due.save = isNew;
    this.turnDurable();
    context.handOver.isPossible = context.myself.slotCount > 0;
    if (context.handOver.isPossible) context.epochAtStart = context.state.currentEpoch;
    // The quorum must be known before any decision. Its initial value would be too small.
    chooseElectorate(context);
    context.addLocalEffect({ kind: "stateChanged", state: context.state.state });
    // Become a replica before the data is loaded, so that the node keeps all of the loaded data, and reports the right
    // role from the start.
    const { primary } = context.myself;
    if (primary !== null) replicate(context, primary);
  }

  private onConfigured(options: ClusterOptions): void {
    const { context } = this;
    const previous = context.options;
    context.options = options;
    this.turnDurable();
    if (applyIdentity(context.myself, options, previous)) context.due.save = true;
    context.due.updateHealth = true;
  }

  private turnDurable(): void {
    const { state, options, due } = this.context;
    if (!options.isDurable || state.durable !== null) return;
    state.durable = new Durable(state.myself.id, { ...newHardState, term: state.formerTerm });
    due.save = due.durable = true;
  }

  /** Only a site leaves the durable mode, and only because an operator has given its promise up. */
  private endDurable(): void {
    const { context } = this;
    const { state, due } = context;
    if (state.durable === null) return;
    // The box repeats its instruction.
    if (hasOpenMove(state, state.durable)) return;
    context.log("warning", "Writes are no longer durable: the site has been switched.");
    context.options = { ...context.options, isDurable: false };
    state.formerTerm = state.durable.shards.highestTerm;
    state.durable = null;
    chooseElectorate(context);
    due.save = due.durable = due.updateHealth = true;
    context.addLocalEffect({ kind: "durableChanged" });
  }

  /**
   * Does the follow-up work that the event has requested in `context.due`. It loops, because one step of a failover may
   * request the next.
   */
  private doDueWork(): void {
    const { context } = this;
    const { due, myself } = context;
    for (let round = 0; round < dueWorkRoundsMax; round++) {
      if (!due.manualFailover && !due.failover) break;
      if (due.manualFailover && myself.isReplica) advanceManualFailover(context);
      due.manualFailover = false;
      if (due.failover) advanceElection(context);
    }
    if (due.updateHealth) updateHealth(context);
    context.promotion = null;
  }

  private publishSlots(): void {
    const ranges = this.slotPublisher.changes(this.context);
    if (ranges.length > 0) this.context.addLocalEffect({ kind: "slotsChanged", ranges });
  }
}

function newState(id: string, nowMs: number): ClusterState {
  return new ClusterState(new ClusterNode(id, NodeFlag.myself | NodeFlag.primary, nowMs));
}

/**
 * The data that every part of the cluster core uses: the state, the time and random numbers of the current event, and
 * the effects so far.
 *
 * This class defines the order of effects. The save of nodes.conf comes first, if anything durable has changed in this
 * event. Then come the effects on this node itself, then the ones that other nodes and clients see. So no message and
 * no reply is sent before the state that it reports is on disk. Only `saveBeforeEmptying` puts the save in between.
 */

import type { Prng } from "../base/prng.ts";
import type { BusMessage, MessageBody, MessageTypeName } from "./bus/message.ts";
import { frameCount } from "./bus/message.ts";
import { voterListText } from "./bus/voter-list.ts";
import type { ClusterEffect, LinkId, LogLevel, SaveNeed } from "./effects.ts";
import type { Electorate } from "./electorate/electorate.ts";
import type { ReplicationFacts } from "./events.ts";
import { reachableVoters } from "./failover/voters.ts";
import { toConfig } from "./file/saved-state.ts";
import { handOverRepeatMs } from "./limits.ts";
import { announcedPorts, stanceOf } from "./membership/identity.ts";
import type { ClusterOptions } from "./options.ts";
import type { ClusterNode, ClusterState, Link } from "./state.ts";

/** Why an election does not proceed. The log reports a reason once, and again every five minutes. */
export type CannotFailover =
  | "none"
  | "noData"
  | "lag"
  | "dataAge"
  | "waitingDelay"
  | "expired"
  | "waitingVotes";

/** A replica's attempt to replace its primary. Each change of role or primary resets it. */
export interface Election {
  /** When votes are requested. 0: no election was scheduled. */
  startMs: number;
  requested: boolean;
  /** IDs of the primaries that have voted for us. */
  readonly votes: Set<string>;
  /** IDs of other shards' replicas that ask for votes in our epoch or a later one. */
  readonly rivals: Set<string>;
  /** How often we have asked again because of them. */
  retries: number;
  rank: number;
  epoch: number;
  cannotReason: CannotFailover;
  cannotLoggedMs: number;
}

export const noElection = (): Election => ({
  startMs: 0,
  requested: false,
  votes: new Set(),
  rivals: new Set(),
  retries: 0,
  rank: 0,
  epoch: 0,
  cannotReason: "none",
  cannotLoggedMs: 0,
});

/** The state of CLUSTER FAILOVER, on the replica that received the command or on its primary. */
export interface ManualFailover {
  /** When the failover times out. 0: none is running. */
  endMs: number;
  /** Replica: it has all data of the paused primary. */
  canStart: boolean;
  /** Primary: the replica that requested the failover. Writes are paused for it. */
  replica: ClusterNode | null;
  /** Primary: when a tick first found that the time is up. 0: not yet. */
  overdueMs: number;
  /** Replica: the replication offset of the paused primary, in bytes. -1: not received yet. */
  primaryOffset: number;
}

type MessageCounts = Record<MessageTypeName, number>;

export interface ClusterStats {
  sent: MessageCounts;
  received: MessageCounts;
  sendBuffersExceeded: number;
}

/** Work requested while an event is handled, and done once at the event's end. */
interface DueWork {
  save: boolean;
  /** The save must be fsynced, whatever has changed. */
  durable: boolean;
  updateHealth: boolean;
  manualFailover: boolean;
  failover: boolean;
}

const noCounts = (): MessageCounts => ({
  ping: 0,
  pong: 0,
  meet: 0,
  fail: 0,
  publish: 0,
  failoverAuthRequest: 0,
  failoverAuthAck: 0,
  update: 0,
  mfStart: 0,
  module: 0,
  publishShard: 0,
});

export const noStats = (): ClusterStats => ({
  sent: noCounts(),
  received: noCounts(),
  sendBuffersExceeded: 0,
});

export class ClusterContext {
  nowMs = 0;
  wallOffsetMs = 0;
  facts: ReplicationFacts = { offset: 0, lastContactMs: 0, linkUp: false, loading: false };
  stats = noStats();
  nextRandomPingMs = 0;
  /** When the configuration last changed. */
  changedMs = 0;
  /** See `membership/settled.ts`. `unsettledMs` is the time of the last change or trouble of any kind. */
  isSettled = false;
  unsettledMs = 0;
  /** The next tick sends all nodes a PONG. Many changes in a row need only one. */
  announcesSoon = false;
  /** Until when gossip names all nodes of a small cluster, because one has just joined. */
  introducesUntilMs = 0;
  lastTickMs = 0;
  lastFullTickMs = 0;
  /** The node was settled at its last tick, so the next one was allowed to be late. */
  wasSettled = false;
  /** Until when this node counts as overloaded, because a tick came very late. */
  overloadedUntilMs = 0;
  /** The number of messages with gossip made so far. */
  gossipCount = 0;
  /** Received messages of this type are ignored; -1: none. For tests. */
  droppedType = -1;
  /** The primary's address in the last `replicate` effect ("" and 0: unknown). Null: no such effect is in force. */
  replicatedAddress: { readonly ip: string; readonly port: number } | null = null;
  /** Null: no box has spoken to this node. */
  site: { readonly isUnfit: boolean } | null = null;
  /** Writes wait for the majority (`lease.ts`). */
  lacksLease = false;
  /** When the lease ends unless it is renewed. Infinite if this node needs none, or already lacks it. */
  leaseEndMs = Number.POSITIVE_INFINITY;
  election = noElection();
  /** The replica of ours that last asked for votes, until the result is known. */
  candidate: { readonly node: ClusterNode; readonly requestedMs: number } | null = null;
  /**
   * When this replica's data was last known to be current without a link to the primary: it served clients until it became
   * a replica, or its primary asked to be replaced. 0: never.
   */
  dataCurrentMs = 0;
  /** When our primary last counted as failed, or all voters that we reach missed it. */
  primaryIdleMs = 0;
  /** The primary whose slots we took over, until it reports itself as a replica. */
  replacedPrimary: ClusterNode | null = null;
  /** The replica that has taken over from the primary of our shard, until we follow it or another one. */
  successor: ClusterNode | null = null;
  /** Set when the current event reported that a replica became a primary; `replacedPrimary` was its primary. */
  promotion: { readonly node: ClusterNode; readonly replaced: ClusterNode } | null = null;
  readonly manual: ManualFailover = {
    endMs: 0,
    canStart: false,
    replica: null,
    overdueMs: 0,
    primaryOffset: -1,
  };
  /**
   * `isPossible`: we had slots before the start, and have served no client since. `startMs`: when we found that a
   * replica has writes that we lost; 0: never. `nextReportMs`: when we report it to the other nodes again.
   * `hasOldFile`: our nodes.conf was old (`old-file.ts`), so any replica may have writes that we lost.
   * `hasLostData`: our data files have shrunk, or an earlier start has left them in doubt.
   * `syncCount`: the replicas that we have let synchronize since the start; `countedAddresses`: their addresses.
   */
  readonly handOver = {
    isPossible: false,
    startMs: 0,
    nextReportMs: 0,
    hasOldFile: false,
    hasLostData: false,
    syncCount: 0,
    countedAddresses: new Set<string>(),
  };
  /** When the cluster's health was first checked, and when we were last in a minority. */
  readonly health = { firstLookMs: 0, minorityMs: 0 };
  readonly due: DueWork = {
    save: false,
    durable: false,
    updateHealth: false,
    manualFailover: false,
    failover: false,
  };
  private savedEpochs = "";
  private savedSlotCount = 0;
  private savedFileFollows = false;
  private promisedData = "";
  private nextLinkId: LinkId = 1;
  private savesLast = false;
  readonly myself: ClusterNode;
  /** Set by `chooseElectorate`, for the first time by the core. */
  electorate!: Electorate;
  private localEffects: ClusterEffect[] = [];
  private outgoingEffects: ClusterEffect[] = [];
  /** While our data is "older": an offset up to which it is known to equal the data of our primary. */
  commonOffset = 0;

  constructor(
    public options: ClusterOptions,
    readonly prng: Prng,
    /** Returns 40 unique hexadecimal digits. */
    readonly makeNodeId: () => string,
    readonly state: ClusterState,
  ) {
    this.myself = state.myself;
  }

  /** Converts one of our times to milliseconds since 1970. 0 means "never" in both. */
  wallMs(timeMs: number): number {
    return timeMs === 0 ? 0 : Math.max(1, timeMs + this.wallOffsetMs);
  }

  /**
   * The replication offset to compare with the other replicas of this shard. It is 0 while our data is being loaded, and
   * usually while it belongs to another history (`held-data.ts`). A replica with the offset 0 is not shown to clients.
   */
  get comparableOffset(): number {
    const { facts, myself, state } = this;
    const isLoading = myself.isReplica && facts.loading;
    if (myself.primary?.isFailed === true && this.standsWithFile) return facts.loadedOffset ?? 0;
    if (isLoading || state.heldData === "foreign") return 0;
    if (state.heldData === "current") return facts.offset;
    return myself.primary?.isFailed === true ? Math.min(this.commonOffset, facts.offset) : 0;
  }

  /** True if our primary has not gone on without this replica, however long ago their last contact was (`own-file.ts`). */
  get hasMissedNothing(): boolean {
    const { state } = this;
    // Nodes of Redis would not tell us that we have missed writes.
    return state.fileFollows && reachableVoters(this).every(({ stance }) => stance !== undefined);
  }

  /** True if this replica has not synchronized since its start, and may be elected with the data of its file. */
  get standsWithFile(): boolean {
    const { lastContactMs, loadedOffset } = this.facts;
    if (lastContactMs !== 0 || loadedOffset === undefined) return false;
    // The primary of a site has compared our file with its own before it asks to be replaced (`hand-over.ts`).
    const isAsked = this.site !== null && this.nowMs - this.dataCurrentMs < 4 * handOverRepeatMs;
    return isAsked || this.hasMissedNothing;
  }

  unsettle(): void {
    this.isSettled = false;
    this.unsettledMs = this.nowMs;
  }

  log(level: LogLevel, text: string): void {
    this.localEffects.push({ kind: "log", level, text });
  }

  /** Adds an effect on this node itself. */
  addLocalEffect(effect: ClusterEffect): void {
    this.localEffects.push(effect);
  }

  /** Adds an effect that others see: a link, a message, a reply. */
  addOutgoingEffect(effect: ClusterEffect): void {
    this.outgoingEffects.push(effect);
  }

  /**
   * For a replica that is about to become an empty primary. nodes.conf says so only when the data files are empty. Until
   * then it has a replica that lacks its data, so that a crash leaves neither old keys on a primary nor an empty candidate.
   */
  saveBeforeEmptying(): void {
    const config = toConfig(this);
    config.heldData = "foreign";
    delete config.fileFollows;
    this.localEffects.unshift({ kind: "saveConfig", config, need: "durable" });
    this.savesLast = true;
  }

  /** Ends the event. Returns the effects in their order. */
  takeEffects(): ClusterEffect[] {
    const effects = this.localEffects;
    if (this.due.save) {
      this.changedMs = this.nowMs;
      if (this.savesLast) effects.push(this.saveEffect());
      else effects.unshift(this.saveEffect());
    }
    this.savesLast = false;
    this.due.save = false;
    this.due.durable = false;
    for (const effect of this.outgoingEffects) effects.push(effect);
    this.localEffects = [];
    this.outgoingEffects = [];
    return effects;
  }

  /**
   * Epochs, votes, voters and the history of our replicas must never be forgotten once other nodes rely on them, so the save is
   * vital when any of them has changed. It is durable when we have got slots: nobody would tell us again, and clients would be
   * sent to and fro. So it is when a replica lacks data: the cause may be a full disk. Everything else can be learned again from the other nodes.
   */
  private saveEffect(): ClusterEffect {
    const config = toConfig(this);
    const { currentEpoch, lastVoteEpoch, heldData = "current", sharedHistory } = config;
    const epochs = config.nodes.map(({ id, configEpoch }) => `${id} ${configEpoch}`);
    if (this.facts.shortfall === undefined) this.promisedData = heldData;
    const { promisedData } = this;
    const voters = config.voterList && voterListText(config.voterList);
    const votes = [currentEpoch, lastVoteEpoch, voters];
    const promises = [...votes, promisedData, sharedHistory, ...epochs].join();
    const { slotCount } = this.myself;
    const isFileBehind = this.savedFileFollows && !this.state.fileFollows;
    const isDurable = slotCount > this.savedSlotCount || heldData !== promisedData || isFileBehind;
    let need: SaveNeed = isDurable ? "durable" : "written";
    if (this.due.durable || promises !== this.savedEpochs) need = "vital";
    this.savedSlotCount = slotCount;
    this.savedFileFollows = this.state.fileFollows;
    this.savedEpochs = promises;
    return { kind: "saveConfig", config, need };
  }

  newLinkId(): LinkId {
    return this.nextLinkId++;
  }

  /** Creates a message. Its header describes the current state of this node. */
  message(body: MessageBody, messageFlags = 0): BusMessage {
    const { myself, options, state } = this;
    // A replica sends the slots and the epoch of its primary.
    const shown = myself.isReplica ? (myself.primary ?? myself) : myself;
    const ports = announcedPorts(options);
    return {
      sender: myself.id,
      currentEpoch: state.currentEpoch,
      configEpoch: shown.configEpoch,
      replicationOffset: this.comparableOffset,
      slots: shown.slots,
      primaryId: myself.primary?.id ?? "",
      myIp: options.announceIp,
      port: ports.port,
      plainPort: ports.plainPort,
      busPort: ports.busPort,
      flags: myself.flags,
      state: state.state,
      messageFlags,
      stance: stanceOf(options),
      body,
    };
  }

  send(link: Link, message: BusMessage): void {
    this.stats.sent[message.body.type] += frameCount(message.body);
    this.addOutgoingEffect({ kind: "send", linkId: link.id, message });
  }

  /** Sends a message to every known node that has an outbound link, except nodes in handshake. */
  broadcast(message: BusMessage): void {
    for (const node of this.state.nodes.values()) {
      if (node.link === null || node === this.myself || node.inHandshake) continue;
      this.send(node.link, message);
    }
  }
}

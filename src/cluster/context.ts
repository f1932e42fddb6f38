/**
 * The data that every part of the cluster core uses: the state, the time and random numbers of the current event, and
 * the effects collected so far.
 *
 * This class defines the order of effects. The save of nodes.conf comes first, if the event has changed any persistent
 * state. Then come the effects on this node itself, then the ones that other nodes and clients see. So no message or
 * reply is sent before the state that it reports is on disk. Only `saveBeforeEmptying` moves the save between those two
 * groups.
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
  "none" | "noData" | "lag" | "dataAge" | "waitingDelay" | "expired" | "waitingVotes";

/** A replica's attempt to replace its primary. Each change of role or primary resets it. */
export interface Election {
  /** When votes are requested. 0: no election was scheduled. */
  startMs: number;
  requested: boolean;
  /** True if the election rests on a report of the primary's death, and not on its FAIL flag (`failover/death.ts`). */
  isEarly: boolean;
  /** IDs of the nodes that have voted for us. */
  readonly votes: Set<string>;
  /** IDs of other shards' replicas that ask for votes in our epoch or a later one. */
  readonly rivals: Set<string>;
  /** How many times we have requested votes again in a new epoch because too few arrived. */
  retries: number;
  rank: number;
  epoch: number;
  cannotReason: CannotFailover;
  cannotLoggedMs: number;
}

export const noElection = (): Election => ({
  startMs: 0,
  requested: false,
  isEarly: false,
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
  /**
   * On the replica: the election may start, because it has all data of the paused primary, or because FORCE was given.
   */
  canStart: boolean;
  /** Primary: the replica that requested the failover. Writes are paused for it. */
  replica: ClusterNode | null;
  /** On the primary: when a tick first found that the manual failover had timed out; 0 until then. */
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
  /** Forces the save of nodes.conf to be fsynced, regardless of what has changed. */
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

export interface NewSlots {
  /** When we learnt of them. */
  readonly atMs: number;
  /** An offset at which the primary had their keys. Undefined until it has told us one. */
  offset: number | undefined;
}

export class ClusterContext {
  nowMs = 0;
  wallOffsetMs = 0;
  facts: ReplicationFacts = { offset: 0, lastContactMs: 0, linkUp: false, loading: false };
  stats = noStats();
  nextRandomPingMs = 0;
  /** When the configuration last changed. */
  changedMs = 0;
  /**
   * True if the cluster is healthy and nothing has changed for a node timeout (`membership/settled.ts`). `unsettledMs`
   * is the time of the last change or problem of any kind.
   */
  isSettled = false;
  unsettledMs = 0;
  /** If true, the next tick broadcasts a PONG. Deferring it lets a single PONG announce many consecutive changes. */
  announcesSoon = false;
  /**
   * Until this time, our gossip lists every known node, because a node has just joined. This applies only to small
   * clusters.
   */
  introducesUntilMs = 0;
  lastTickMs = 0;
  lastFullTickMs = 0;
  /**
   * True if the node was settled (healthy, with no recent change) at its last tick, so that the next tick was allowed
   * to come late.
   */
  wasSettled = false;
  /** Until when this node counts as overloaded, because a tick came very late. */
  overloadedUntilMs = 0;
  /** The number of messages with gossip made so far. */
  gossipCount = 0;
  /** Received messages of this type are ignored; -1: none. For tests. */
  droppedType = -1;
  /** The primary's address in the last `replicate` effect ("" and 0: unknown). Null: no such effect is in force. */
  replicatedAddress: { readonly ip: string; readonly port: number } | null = null;
  /**
   * What the box that manages this node has told it; null if no box manages it. `isUnfit` means that the box
   * has disk or clock trouble, so other replicas should be elected first. For the others, see the "site" event.
   */
  site: Readonly<Record<"isUnfit" | "isSoleVoter" | "isAlone", boolean>> | null = null;
  /**
   * The nodes on silent boxes, when our box named them, and when the past failures of such primaries stop counting
   * against the limit (`failover/silence.ts`).
   */
  readonly silentBoxes = { nodeIds: [] as readonly string[], toldMs: 0, rationedUntilMs: 0 };
  /** The current epoch in nodes.conf if we started as a primary with slots, until we serve (`unheard-winner.ts`). */
  epochAtStart: number | undefined;
  /** True while writes are paused because a majority of the voters has not answered our recent pings (`lease.ts`). */
  lacksLease = false;
  /** Since when this node has needed a lease without interruption. Undefined while it needs none. */
  leaseNeededMs: number | undefined;
  /**
   * When this primary's lease to accept writes expires unless it is renewed. Infinity if the node needs no lease, or
   * the lease has already expired.
   */
  leaseEndMs = Number.POSITIVE_INFINITY;
  election = noElection();
  /** The replica of ours that last asked for votes or for a manual failover, until the result is known. */
  candidate: {
    readonly node: ClusterNode;
    readonly requestedMs: number;
    readonly wantsVotes: boolean;
  } | null = null;
  /**
   * The last time at which this replica's data was known to be current without a replication link; 0 means never. That
   * is when it was demoted while serving clients, or when its primary asked to be replaced.
   */
  dataCurrentMs = 0;
  /**
   * The last time at which our primary was marked as failed, or was reported unreachable by all voters that we can
   * reach.
   */
  primaryIdleMs = 0;
  /** Counts the accepted commands TAKEOVER and LOSE-DATA, from which a box learns of a recovery by hand. */
  forcedCount = 0;
  /** The primary whose slots we took over, until it reports itself as a replica. */
  replacedPrimary: ClusterNode | null = null;
  /**
   * The former replica that has taken over our shard's slots. It is cleared when this node starts to replicate any
   * primary.
   */
  successor: ClusterNode | null = null;
  /**
   * Set when the current event has shown that the replica `node` became a primary. `replaced` is its former primary.
   */
  promotion: { readonly node: ClusterNode; readonly replaced: ClusterNode } | null = null;
  readonly manual: ManualFailover = {
    endMs: 0,
    canStart: false,
    replica: null,
    overdueMs: 0,
    primaryOffset: -1,
  };
  /**
   * State of a restarted primary that may have to hand its slots over to a replica with more data (`hand-over.ts`).
   * - `isPossible`: we owned slots before the restart, and have served no client since.
   * - `startMs`: when we found that a replica has writes that we lost; 0 if we have not.
   * - `nextReportMs`: when we next report ourselves as failed to the other nodes.
   * - `hasOldFile`: our nodes.conf was outdated (`old-file.ts`), so any replica may have writes that we lost.
   * - `hasLostData`: our data files have shrunk, or an earlier start flagged them as possibly incomplete.
   * - `damage`: what is wrong with the files that we have loaded, until their data is replaced (`bad-files.ts`).
   * - `syncCount` and `countedAddresses`: the number and addresses of the replicas that we have let synchronize since
   *   the restart.
   * - `refusedAddresses`: the other replicas that have asked to synchronize, and were refused.
   */
  readonly handOver = {
    isPossible: false,
    startMs: 0,
    nextReportMs: 0,
    hasOldFile: false,
    hasLostData: false,
    damage: undefined as string | undefined,
    syncCount: 0,
    wasReplicaAhead: false,
    countedAddresses: new Set<string>(),
    refusedAddresses: new Set<string>(),
  };
  /** When the cluster's health was first checked, and when we were last in a minority. */
  readonly health = { firstCheckMs: 0, minorityMs: 0, wasPrimary: false };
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
  private savedLag = "";
  private promisedData = "";
  private nextLinkId: LinkId = 1;
  private savesLast = false;
  readonly myself: ClusterNode;
  /**
   * The election rules that currently apply. `chooseElectorate` sets them, and the constructor of `ClusterCore` makes
   * the first call.
   */
  electorate!: Electorate;
  private localEffects: ClusterEffect[] = [];
  private outgoingEffects: ClusterEffect[] = [];
  /**
   * The offset up to which our data is known to match our new primary's. It applies until we have synchronized with
   * that primary, while `heldData` is "older".
   */
  commonOffset = 0;
  /** Set while this replica waits for the keys of slots that its primary has gained (`failover/held-data.ts`). */
  newSlots: NewSlots | undefined;

  constructor(
    public options: ClusterOptions,
    readonly prng: Prng,
    /** Returns 40 unique hexadecimal digits. */
    readonly makeNodeId: () => string,
    readonly state: ClusterState,
  ) {
    this.myself = state.myself;
  }

  /** Converts a time of the core's monotonic clock to Unix milliseconds. 0 means "never" in both. */
  wallMs(timeMs: number): number {
    return timeMs === 0 ? 0 : Math.max(1, timeMs + this.wallOffsetMs);
  }

  /**
   * The replication offset to compare with the other replicas of this shard. It is 0 while our data is being loaded,
   * and usually while it belongs to another history (`held-data.ts`). A replica with the offset 0 is not shown to
   * clients.
   */
  get comparableOffset(): number {
    const { facts, myself, state } = this;
    const isLoading = myself.isReplica && facts.loading;
    // The file of a node that has not followed its present primary may end in an abandoned history, however long it is.
    if (myself.primary?.isFailed === true && this.standsWithFile && state.heldData === "current")
      return facts.loadedOffset ?? 0;
    if (isLoading || state.heldData === "foreign") return 0;
    if (state.heldData === "current") return facts.offset;
    return myself.primary?.isFailed === true ? Math.min(this.commonOffset, facts.offset) : 0;
  }

  /**
   * True if our primary has not kept serving without this replica, no matter how long ago their last contact was
   * (`own-file.ts`).
   */
  get hasMissedNothing(): boolean {
    const { state } = this;
    // The primary had its lease from our own box, which has recorded any lag meanwhile (`saved-lag.ts`).
    if (this.isAloneWithIntactFiles && !this.mayHaveLoadedStaleFile) return true;
    // All reachable voters must be Atoll nodes, because Redis nodes would not tell us that we have missed writes.
    return state.fileFollows && reachableVoters(this).every(({ stance }) => stance !== undefined);
  }

  /**
   * True if our data comes from a file that we may have written as a replica. The records of lag say nothing about such
   * a file, because a replica whose disk fails stays current in memory.
   */
  private get mayHaveLoadedStaleFile(): boolean {
    const { facts, state } = this;
    // With a third node, "older" may also mean that one other primary has replaced another.
    const wasPrimary = state.heldData === "older" && state.nodeList.length === 2;
    return facts.lastContactMs === 0 && !wasPrimary;
  }

  /**
   * True if this replica has not synchronized since it started, but may stand for election with the data from its
   * append-only file.
   */
  get standsWithFile(): boolean {
    const { lastContactMs, loadedOffset } = this.facts;
    if (lastContactMs !== 0 || loadedOffset === undefined) return false;
    // In a site, a primary that asks to be replaced has already compared our append-only file with its own
    // (`hand-over.ts`), so we may stand for election.
    return this.isAskedToTakeOver || this.hasMissedNothing;
  }

  /**
   * True if our box has the only vote, no other box with data answers, and our files lack no more writes than those of
   * a single box would. A second box must then not keep this node from serving.
   */
  get isAloneWithIntactFiles(): boolean {
    return this.site?.isAlone === true && this.hasIntactFiles;
  }

  /** True unless our data files or nodes.conf were found to be damaged or outdated at the start. */
  get hasIntactFiles(): boolean {
    return !this.handOver.hasLostData && !this.state.wasSetBack;
  }

  /** True in a site while our primary asks to be replaced. */
  get isAskedToTakeOver(): boolean {
    return this.site !== null && this.nowMs - this.dataCurrentMs < 4 * handOverRepeatMs;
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
   * Orders the saves of nodes.conf for a replica that is about to become an empty primary. The node is first saved as a
   * replica without valid data, and is saved as a primary only after its data files are emptied. So a crash in between
   * leaves neither a primary with old keys nor an empty replica that could be elected.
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
   * Creates the effect that saves nodes.conf, and chooses its `SaveNeed`.
   * - "vital" if epochs, votes, voters or the replication ID given to our replicas have changed. These must never be
   *   forgotten once other nodes rely on them.
   * - "durable" if we have gained slots: no node would tell us about them again, and clients would be redirected in a
   *   loop. Recording that a replica lags or lacks data is also only "durable", because the cause may be a full disk.
   * - "written" for everything else, which can be learned again from the other nodes.
   */
  private saveEffect(): ClusterEffect {
    const config = toConfig(this);
    const { currentEpoch, lastVoteEpoch, heldData = "current", sharedHistory } = config;
    const epochs = config.nodes.map(({ id, configEpoch }) => `${id} ${configEpoch}`);
    if (this.facts.missingData === undefined) this.promisedData = heldData;
    const { promisedData } = this;
    const voters = config.voterList && voterListText(config.voterList);
    const votes = [currentEpoch, lastVoteEpoch, voters, config.boxVoterIds];
    const promises = [...votes, promisedData, sharedHistory, ...epochs].join();
    const { slotCount } = this.myself;
    const isFileBehind = this.savedFileFollows && !this.state.fileFollows;
    const isDurable = slotCount > this.savedSlotCount || heldData !== promisedData || isFileBehind;
    const lag = config.lagging?.join() ?? "";
    let need: SaveNeed = isDurable || lag !== this.savedLag ? "durable" : "written";
    if (this.due.durable || promises !== this.savedEpochs) need = "vital";
    this.savedSlotCount = slotCount;
    this.savedFileFollows = this.state.fileFollows;
    this.savedLag = lag;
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
    // A primary that does not serve may have less data than one of its replicas, so its history proves nothing.
    const showsHistory = this.site !== null && (myself.isReplica || state.state === "ok");
    return {
      sender: myself.id,
      currentEpoch: state.currentEpoch,
      configEpoch: shown.configEpoch,
      replicationOffset: this.comparableOffset,
      historyTag: showsHistory ? this.facts.historyTag : undefined,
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

  /** Sends a message to every known node that has an outbound link, except `spared` and nodes in handshake. */
  broadcast(message: BusMessage, spared?: ClusterNode): void {
    for (const node of this.state.nodes.values()) {
      if (node.link === null || node === this.myself || node === spared || node.inHandshake)
        continue;
      this.send(node.link, message);
    }
  }
}

/** One simulated machine: a cluster core, a disk that survives crashes, and data. */

import { Prng } from "../../src/base/prng.ts";
import { decodeMessage } from "../../src/cluster/bus/decode.ts";
import { encodeMessage } from "../../src/cluster/bus/encode.ts";
import type { BusMessage } from "../../src/cluster/bus/message.ts";
import {
  decodeShortPing,
  encodeShortPing,
  newShortFrame,
} from "../../src/cluster/bus/short-ping.ts";
import { ClusterCore } from "../../src/cluster/core.ts";
import type { AdminReply, ClusterEffect, LinkId } from "../../src/cluster/effects.ts";
import {
  type AdminCommand,
  areSameFacts,
  type ClusterEvent,
  type ReplicationFacts,
} from "../../src/cluster/events.ts";
import { type ClusterConfig, serializeClusterConfig } from "../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../src/cluster/file/nodes-conf-read.ts";
import { manualFailoverTimeoutMs } from "../../src/cluster/limits.ts";
import type { ClusterOptions } from "../../src/cluster/options.ts";
import { hasSlot } from "../../src/cluster/slots/slot-bitmap.ts";
import type { ClusterState } from "../../src/cluster/state.ts";
import { textsIn } from "../support/cluster/messages.ts";
import { defaultClusterOptions } from "../support/cluster/options.ts";
import { BrokenInvariant, type Invariants } from "./checks.ts";
import { Dataset, type DataWorld, type Owner, watchedSlots } from "./dataset.ts";
import type { Host, Machine, Packet, Socket } from "./network.ts";
import type { Write } from "./writes.ts";

/** Breaks the cores from outside. Used for tests that must detect a broken core. */
export interface Sabotage {
  /** Changes the effects before they are performed. */
  readonly effects?: (effects: readonly ClusterEffect[]) => readonly ClusterEffect[];
  /** Changes what the core learns about replication. */
  readonly facts?: (facts: ReplicationFacts) => ReplicationFacts;
  /** Changes the core's state after each event. */
  readonly state?: (state: ClusterState) => void;
  /** A primary takes the data of any replica for its own, up to the offset that it names. */
  readonly ignoresDivergence?: boolean;
  /** A leader answers reads without asking whether it still leads. */
  readonly skipsReadBarrier?: boolean;
  /** The write path does not check the lease, so the lease lasts until the next tick. */
  readonly skipsLeaseCheck?: boolean;
  /** A lazy replica does not execute its stream when something else wakes it. */
  readonly skipsCatchUp?: boolean;
}

export interface World extends DataWorld {
  readonly nowMs: number;
  readonly invariants: Invariants;
  readonly nodes: readonly SimNode[];
  readonly sabotage: Sabotage;
  /** True: a machine that crashes loses the data written since its last `fsync`. */
  readonly losesUnsynced: boolean;
  /** True: the clients of one durable shard use all watched slots, because some of them may move. */
  readonly usesAllSlots?: boolean;
  /** In the durable mode. False: all reads are those of clients that have sent READONLY. */
  readonly readsFresh: boolean;
  /** True: wall clocks are set while the machines run. */
  readonly clocksJump: boolean;
  /** True: messages are not encoded, and no table of slots is made for an engine. The same happens, in less time. */
  readonly isQuick: boolean;
  /** The probability that the machine crashes between two effects of one event. */
  crashBetweenEffects: number;
  onVote(voter: SimNode): void;
}

/** Returns the bytes of a nodes.conf. Most files are replaced before anybody reads them. */
type NodesFile = () => Uint8Array;

/** The client port of the first node. */
export const firstPort = 7000;

const tickMs = 100;
const settleMs = 150;
/** The promised length of a lease. It is repeated here, so that a change of the core's constant is noticed. */
const promisedLeaseMs = 1800;
/** How often the data is put on the disk. */
const syncPeriodMs = 1000;
/** The share of the writes whose client waits for replicas. */
const waitShare = 0.1;
const waitShareWithLazyReplicas = 0.002;
/** The share of the ticks after which the wall clock is set. */
const clockJumpShare = 0.005;

const unchanged = (facts: ReplicationFacts): ReplicationFacts => facts;

export class SimNode implements Host, Owner {
  readonly losesMessages = true;
  up = false;
  asleepUntilMs = 0;
  /** The watched slots that a durable migration is bringing here. */
  importing: readonly number[] = [];
  /** How long the disk needs to make nodes.conf durable. The process waits for it. */
  diskMs = 0;
  /** The difference between this machine's wall clock and the true time. */
  clockErrorMs = 0;
  /** When this machine last returned from a crash or from a sleep. */
  private returnedMs = 0;
  private asleepSinceMs = 0;
  private syncedMs = 0;
  /** The primary that CLUSTER FAILOVER without options replaces, and since when. */
  private replacing: { readonly primary: SimNode; readonly sinceMs: number } | null = null;
  /** When CLUSTER FAILOVER FORCE or TAKEOVER was last sent. */
  private forcedMs = 0;
  core!: ClusterCore;
  id = "";
  port = 0;
  busPort = 0;
  /** nodes.conf as the operating system has it, and as it is on disk after the machine has crashed. */
  private written: NodesFile | null = null;
  disk: NodesFile | null = null;
  readonly data: Dataset;
  deletedSlots = 0;
  flushed = 0;
  /** Effects that wait until the disk has saved nodes.conf. */
  private waiting: ClusterEffect[] | null = null;
  /** Writes are paused for a manual failover. */
  paused = false;
  lacksLease = false;
  /** Slots on their way to another node: writes to them are paused. */
  readonly leaving = new Set<number>();
  readonly published: string[] = [];
  options: ClusterOptions;
  private life = 0;
  /** A settled node gives its core no tick before this time. */
  private nextTickMs = 0;
  /** By node ID: when that node's last pong arrived. */
  private readonly pongMs = new Map<string, number>();
  private announcedEpoch = -1;
  private lastFacts: ReplicationFacts | null = null;
  /** True if the current event made this node a primary. */
  protected promoted = false;
  private nextInbound = -1;
  private nextRequest = 1;
  private readonly sockets = new Map<LinkId, Socket>();
  private readonly linkIds = new Map<Socket, LinkId>();
  readonly luck: Prng;
  private readonly replies = new Map<number, AdminReply>();
  historyBeforeStart = "";
  /** True: it knows nothing of lists of voters, like Redis or an older Atoll. */
  isOld = false;

  constructor(
    readonly name: string,
    index: number,
    private readonly world: World,
    options: Partial<ClusterOptions>,
    readonly machine?: Machine,
  ) {
    this.options = { ...defaultClusterOptions, ...options };
    // The seeds that have found bugs (`schedule.test.ts`) depend on the luck that the index gives.
    this.luck = new Prng(world.appendOnly ? world.prng.below(2 ** 30) : index);
    this.data = this.newDataset(world);
    this.moveTo(firstPort + index);
  }

  protected newDataset(world: World): Dataset {
    return new Dataset(this, world);
  }

  /** Sets the port for the next start. */
  moveTo(port: number): void {
    this.port = port;
    this.busPort = port + 10_000;
    this.options = { ...this.options, port, busPort: this.busPort };
  }

  get address(): number {
    return this.busPort;
  }

  /** The steady clock, which differs from machine to machine. */
  get clockMs(): number {
    return this.world.nowMs + this.port * 1000;
  }

  get isAsleep(): boolean {
    return this.asleepUntilMs >= this.world.nowMs;
  }

  /** When this machine last could not help: it was down, did nothing, could not reach all others, or may not take over. */
  get lastFailureMs(): number {
    const { world } = this;
    if (!this.up || this.isAsleep || this.options.replicaNoFailover) return world.nowMs;
    return Math.max(this.returnedMs, world.network.lastCutMs(this));
  }

  /** The client port of the primary that it replicates; 0: none. */
  get replicatingPort(): number {
    return this.data.upstream?.port ?? 0;
  }

  start(): void {
    const { world, options } = this;
    this.up = true;
    this.life++;
    this.paused = false;
    this.lacksLease = false;
    this.leaving.clear();
    this.waiting = null;
    this.replacing = null;
    this.returnedMs = world.nowMs;
    this.asleepSinceMs = 0;
    this.asleepUntilMs = 0;
    const nowMs = this.clockMs;
    this.written = this.disk;
    const parsed = this.disk === null ? null : parseClusterConfig(this.disk());
    if (parsed !== null && "reason" in parsed) throw new Error(`${this.name}: ${parsed.reason}`);
    const config = parsed?.config ?? null;
    if (this.isOld) delete config?.voterList;
    this.historyBeforeStart = config?.sharedHistory ?? "";
    const makeNodeId = (): string => world.prng.hex(40);
    this.core = new ClusterCore(
      { directives: options, config, nowMs },
      { prng: world.prng, makeNodeId },
    );
    if (world.isQuick) this.core["slotPublisher"].changes = () => [];
    this.id = this.core.queries.myId;
    this.announcedEpoch = -1;
    this.lastFacts = null;
    const { life } = this;
    this.startCore(config);
    if (!this.up || this.life !== life) return;
    this.data.load();
    const tick = (): void => {
      if (!this.up || this.life !== life) return;
      if (!this.isAsleep) this.tick();
      world.after(tickMs, tick);
    };
    world.after(world.prng.below(tickMs), tick);
  }

  protected startCore(_loaded: ClusterConfig | null): void {
    this.handle({ kind: "start" });
  }

  protected tick(): void {
    const { world, data } = this;
    this.noteAwake();
    if (world.nowMs - this.syncedMs >= syncPeriodMs) {
      this.syncedMs = world.nowMs;
      data.sync();
    }
    data.tick();
    this.checkDeadlines();
    this.write();
    if (!this.core.isSettled || world.nowMs > this.nextTickMs) {
      this.handle({ kind: "tick" });
      this.nextTickMs = world.nowMs + this.core.tickSlackMs;
    }
    if (this.up && this.core.queries.missesWrites) data.onWritesMissed();
    if (world.clocksJump && world.prng.chance(clockJumpShare)) this.setClock();
    if (this.up && this.waiting === null) this.checkUpstream();
  }

  /** Does what the server's write path does before a client's commands. */
  private checkDeadlines(): void {
    const { core, clockMs, world } = this;
    if (!this.up || core.leaseEndMs === Number.POSITIVE_INFINITY) return;
    core.sampleOffset(this.data.facts.offset, clockMs);
    if (clockMs >= core.leaseEndMs && !world.sabotage.skipsLeaseCheck)
      this.handle({ kind: "leaseEnded" });
  }

  /** In a site, a primary confirms a write only if pongs of the majority have arrived within the lease. */
  private checkLease(): void {
    const { site, state, electorate, myself } = this.core["context"];
    if (site === null) return;
    const isRecent = (id: string): boolean =>
      id === myself.id || this.world.nowMs - (this.pongMs.get(id) ?? 0) < promisedLeaseMs;
    const backers = state.nodeList.filter((node) => electorate.hasVote(node) && isRecent(node.id));
    if (backers.length < electorate.quorum)
      throw new BrokenInvariant(`${this.name} confirms a write after the end of its lease`);
  }

  /** Sets the wall clock wrong by anything from a millisecond to days. */
  private setClock(): void {
    const { prng } = this.world;
    this.clockErrorMs = prng.pick([-1, 1]) * prng.below(2 ** prng.below(30));
    this.world.note(`--- ${this.name}: clock is set to ${this.clockErrorMs} ms from the true time`);
  }

  /** A replica gets writes only from its own primary. */
  private checkUpstream(): void {
    const { data, core } = this;
    if (!data.linkUp || data.upstream?.nodeId === core.queries.primaryId) return;
    throw new BrokenInvariant(`${this.name} still replicates its former primary`);
  }

  /** Stops the process for a while, as SIGSTOP or a slow disk does. */
  sleep(durationMs: number): void {
    if (!this.up || this.isAsleep) return;
    this.asleepSinceMs = this.world.nowMs;
    this.asleepUntilMs = this.world.nowMs + durationMs;
  }

  /** Tells the core that the process did nothing for long. This must come before any other event. */
  private noteAwake(): void {
    if (this.asleepSinceMs === 0 || this.isAsleep) return;
    const sleptMs = this.asleepUntilMs - this.asleepSinceMs;
    this.returnedMs = this.asleepUntilMs;
    this.asleepSinceMs = 0;
    if (sleptMs > this.options.nodeTimeoutMs) this.handle({ kind: "stalled" });
  }

  crash(): void {
    if (!this.up) return;
    this.world.note(`${this.name} CRASH`);
    // In half of the cases the whole machine crashes, and what was not written to disk is lost.
    this.endProcess(this.luck.chance(0.5));
  }

  protected endProcess(isWritten: boolean): void {
    this.up = false;
    if (isWritten) this.disk = this.written;
    this.written = this.disk;
    this.sockets.clear();
    this.linkIds.clear();
    this.data.stop(isWritten || !this.world.losesUnsynced);
    this.world.network.dropHost(this);
    this.world.network.dropHost(this.data);
  }

  /** Makes the next start that of a new machine. */
  wipe(): void {
    this.disk = null;
    this.written = null;
    this.data.deleteFile();
  }

  /** Makes the next start one without the data, but with nodes.conf. */
  loseData(): void {
    this.data.deleteFile();
  }

  admin(command: AdminCommand): AdminReply {
    const requestId = this.nextRequest++;
    this.noteAwake();
    if (command.kind === "failover") this.noteFailover(command.mode);
    this.handle({ kind: "admin", requestId, command });
    return this.replies.get(requestId) ?? { kind: "error", text: "no reply yet" };
  }

  private noteFailover(mode: "normal" | "force" | "takeover"): void {
    const { nodes, nowMs } = this.world;
    const primary = nodes.find(({ id }) => id === this.core.queries.primaryId);
    const isSafe = mode === "normal" && primary !== undefined;
    this.replacing = isSafe ? { primary, sinceMs: nowMs } : null;
    this.forcedMs = mode === "normal" ? 0 : nowMs;
  }

  configure(options: Partial<ClusterOptions>): void {
    this.options = { ...this.options, ...options };
    this.handle({ kind: "configured", options: this.options });
  }

  handle(event: ClusterEvent): void {
    const { core } = this;
    if (!this.up) return;
    this.data.beginTurn();
    this.onReplicationChanged();
    if (!this.up || core !== this.core) return;
    core.wallOffsetMs = this.world.nowMs + this.clockErrorMs - this.clockMs;
    const effects = core.handle(event, this.clockMs);
    this.world.sabotage.state?.(core["context"].state);
    this.perform(effects);
  }

  /** Tells the core about replication when something has changed, as the server does. */
  onReplicationChanged(isForced = false): void {
    const facts = (this.world.sabotage.facts ?? unchanged)(this.data.facts);
    if (!isForced && this.lastFacts !== null && areSameFacts(facts, this.lastFacts)) return;
    this.lastFacts = facts;
    this.perform(this.core.handle({ kind: "replication", facts }, this.clockMs));
  }

  onInbound(socket: Socket): void {
    this.noteAwake();
    const linkId = this.nextInbound--;
    this.sockets.set(linkId, socket);
    this.linkIds.set(socket, linkId);
    this.handle({ kind: "inboundOpened", linkId, localIp: socket.ownIp, remoteIp: socket.peerIp });
  }

  onOpened(socket: Socket): void {
    this.noteAwake();
    const linkId = this.linkIds.get(socket);
    if (linkId === undefined) return;
    this.handle({ kind: "linkOpened", linkId, localIp: socket.ownIp, remoteIp: socket.peerIp });
  }

  onPacket(socket: Socket, packet: Packet): void {
    this.noteAwake();
    const linkId = this.linkIds.get(socket);
    if (linkId === undefined) return;
    const ping = packet instanceof Uint8Array ? decodeShortPing(packet) : undefined;
    if (ping !== undefined) {
      if (this.isOld) throw new BrokenInvariant(`${this.name} cannot read a short ping`);
      const sender = this.core["context"].state.links.get(linkId)?.node;
      if (ping.type === "pong" && sender) this.pongMs.set(sender.id, this.world.nowMs);
      const { offset: ownOffset } = (this.world.sabotage.facts ?? unchanged)(this.data.facts);
      this.handle({ kind: "shortPing", linkId, ping, ownOffset });
      return;
    }
    const decoded = packet instanceof Uint8Array ? decodeMessage(packet) : { message: packet };
    if ("reason" in decoded) throw new Error(`${this.name} cannot read: ${decoded.reason}`);
    const { body, sender } = decoded.message;
    if (body.type === "pong") this.pongMs.set(sender, this.world.nowMs);
    this.handle({ kind: "messages", linkId, messages: [this.understood(decoded.message)] });
  }

  protected understood(message: BusMessage): BusMessage {
    if (!this.isOld) return message;
    const { stance: _stance, isSettled: _isSettled, ...older } = message;
    return older;
  }

  onClosed(socket: Socket, reason: string): void {
    this.noteAwake();
    const linkId = this.linkIds.get(socket);
    if (linkId === undefined) return;
    this.linkIds.delete(socket);
    this.sockets.delete(linkId);
    this.handle({ kind: "linkClosed", linkId, reason });
  }

  onHistoryShared(replid: string, replica?: string): void {
    this.handle({ kind: "historyShared", replid, replica });
  }

  onReplicaRefused(replica: string): void {
    this.handle({ kind: "replicaRefused", replica });
  }

  onReplicaAhead(leadBytes?: number): boolean {
    this.handle({ kind: "replicaAhead", leadBytes });
    return this.up && this.core.queries.isHandingOver;
  }

  protected perform(effects: readonly ClusterEffect[]): void {
    const due = this.world.sabotage.effects?.(effects) ?? effects;
    if (this.waiting === null) this.performNow(due);
    else this.waiting.push(...due);
  }

  private performNow(effects: readonly ClusterEffect[]): void {
    const { world, life } = this;
    for (let i = 0; i < effects.length; i++) {
      const effect = effects[i] as ClusterEffect;
      if (world.crashBetweenEffects > 0 && world.prng.chance(world.crashBetweenEffects)) {
        this.crash();
      }
      if (!this.up || this.life !== life) return;
      this.performOne(effect);
      if (effect.kind !== "saveConfig" || effect.need === "written" || this.diskMs === 0) continue;
      // The process waits for the disk, and the other effects for the process.
      const waiting = effects.slice(i + 1);
      this.waiting = waiting;
      this.sleep(this.diskMs);
      world.after(this.diskMs, () => {
        if (!this.up || this.life !== life) return;
        this.waiting = null;
        this.performNow(waiting);
      });
      return;
    }
    if (!this.up || this.life !== life) return;
    this.checkClaim();
  }

  private checkClaim(): void {
    const { claim, myId } = this.core.queries;
    // In the durable mode an operator may force any node, and only what clients see counts.
    if (this.core.durable !== null) this.promoted = false;
    if (claim === null || this.core.durable !== null) return;
    const { invariants, nowMs } = this.world;
    const isForced = nowMs - this.forcedMs <= manualFailoverTimeoutMs;
    if (this.promoted) this.checkPromotion(claim.configEpoch, claim.slots, isForced);
    invariants.noteClaim(myId, claim.configEpoch, claim.slots, this.promoted && !isForced);
    this.promoted = false;
  }

  /** Checks that a new primary has the data of its slots. */
  private checkPromotion(epoch: number, slots: Uint8Array, isForced: boolean): void {
    const { world, data, core } = this;
    if (!slots.some(Boolean)) return;
    // The only voter of a small site elects itself without sending a vote.
    if (!isForced && String(core["context"].state.boxVoterIds) === core.queries.myId)
      world.invariants.noteVote(core.queries.myId, epoch, core.queries.myId);
    world.invariants.notePromotion(core.queries.myId, epoch, !isForced);
    for (const slot of watchedSlots) {
      if (!hasSlot(slots, slot)) continue;
      world.writes.noteOwner(slot, this.name, !isForced);
      const survivor = data.values.get(slot) ?? null;
      world.writes.checkLost(slot, survivor);
      if (this.replacing !== null) this.checkReplaced(slot, survivor, this.replacing);
    }
    this.replacing = null;
  }

  /** A manual failover loses nothing, if the old primary did not fail meanwhile. */
  private checkReplaced(
    slot: number,
    survivor: Write | null,
    { primary, sinceMs }: { readonly primary: SimNode; readonly sinceMs: number },
  ): void {
    if (primary.lastFailureMs >= sinceMs) return;
    const last = primary.data.values.get(slot) ?? null;
    for (let write = survivor; write !== last; write = write.previous) {
      if (write !== null) continue;
      throw new BrokenInvariant(
        `${this.name} replaces ${primary.name} by CLUSTER FAILOVER without write ${last?.id} of slot ${slot}`,
      );
    }
  }

  /** Saves a file. If it is not durable, it reaches the disk a little later, unless the machine crashes before. */
  protected save(config: ClusterConfig, durable: boolean): void {
    const file: NodesFile = () => serializeClusterConfig(config);
    this.written = file;
    if (durable) this.disk = file;
    else this.world.after(settleMs, () => this.settle(file));
  }

  private settle(file: NodesFile): void {
    if (this.written === file) this.disk = file;
  }

  protected performOne(effect: ClusterEffect): void {
    const { world } = this;
    switch (effect.kind) {
      case "saveConfig":
        // The data of its former shard will be replaced.
        if (effect.config.heldData === "foreign") this.returnedMs = world.nowMs;
        this.save(effect.config, effect.need !== "written");
        return;
      case "openLink": {
        const named = world.nodes.find(({ options }) => options.announceHostname === effect.host);
        const socket = world.network.connect(this, named?.busPort ?? effect.busPort, effect.host);
        this.sockets.set(effect.linkId, socket);
        this.linkIds.set(socket, effect.linkId);
        return;
      }
      case "closeLink": {
        const socket = this.sockets.get(effect.linkId);
        this.sockets.delete(effect.linkId);
        if (socket === undefined) return;
        this.linkIds.delete(socket);
        socket.close();
        return;
      }
      case "send": {
        const message = this.understood(effect.message);
        this.sockets.get(effect.linkId)?.send(world.isQuick ? message : encodeMessage(message));
        const { body, sender, currentEpoch } = effect.message;
        // A held vote names the epoch in which it was given. `noteVote` checks that epoch.
        const isHeldVote = body.type === "failoverAuthAck" && currentEpoch < this.announcedEpoch;
        if (currentEpoch !== this.announcedEpoch && !isHeldVote) {
          world.invariants.noteEpoch(`${sender} ${this.life}`, currentEpoch);
          this.announcedEpoch = currentEpoch;
        }
        if (body.type === "failoverAuthRequest") this.data.checkCaughtUp("stands");
        if (body.type !== "failoverAuthAck") return;
        this.data.checkCaughtUp("votes");
        world.invariants.noteVote(sender, currentEpoch, `link ${effect.linkId}`);
        world.onVote(this);
        return;
      }
      case "sendShortPing":
        this.sockets.get(effect.linkId)?.send(encodeShortPing(effect.ping, newShortFrame()));
        return;
      case "replicate":
        this.data.follow({ nodeId: effect.primaryId, host: effect.ip, port: effect.port });
        return;
      case "becomePrimary":
        this.data.checkCaughtUp("takes over");
        this.data.becomePrimary();
        this.promoted = true;
        return;
      case "pauseWrites":
        this.paused = true;
        this.data.pausePings(true);
        return;
      case "resumeWrites":
        this.paused = false;
        this.data.pausePings(false);
        return;
      case "leaseChanged":
        this.lacksLease = effect.isLacking;
        return;
      case "durableChanged":
        this.data.followMode();
        this.data.durable?.apply();
        return;
      case "deleteSlotKeys":
        this.deletedSlots += effect.slots.length;
        for (const slot of effect.slots) if (this.data.values.has(slot)) this.deleteKeys(slot);
        return;
      case "flushData":
        this.flushed++;
        this.data.clear();
        return;
      case "deliverPublish":
        this.published.push(...textsIn(effect.body).map(([, message]) => message));
        return;
      case "reply":
        this.replies.set(effect.requestId, effect.reply);
        return;
      case "log":
        if (effect.level !== "debug") world.note(`${this.name} ${effect.text}`);
        return;
      case "stateChanged":
      case "slotsChanged":
      case "deliverModule":
        return;
    }
  }

  /** Makes one write to each watched slot that this node serves. */
  private write(): void {
    const { world, data } = this;
    if (data.durable !== undefined) {
      // A write would hold the reads behind it. So the clients of each node only read for some seconds, at other times.
      const isReading = world.readsFresh && Math.floor(world.nowMs / 3000 + this.port) % 2 === 0;
      const isDivided = this.core.durable?.shards.isDivided === true;
      for (const slot of isDivided || world.usesAllSlots ? watchedSlots : [100]) {
        if (isDivided && !this.owns(slot)) {
          if (data.up && !data.isReplica && !this.importing.includes(slot)) this.deleteKeys(slot);
          continue;
        }
        if (this.serves(slot) && !isReading) data.write(slot, world.nowMs);
        const value = data.values.get(slot) ?? null;
        if (isReading) data.durable.readFresh(slot, value);
        else data.durable.reply(slot, value);
      }
      return;
    }
    for (const slot of watchedSlots) {
      if (!this.serves(slot)) continue;
      this.checkLease();
      const write = data.write(slot, world.nowMs);
      world.writes.note(write);
      if (world.prng.chance(world.hasLazyReplicas ? waitShareWithLazyReplicas : waitShare))
        data.wait(write);
    }
  }

  /** A durable primary tries again and again, so that each moment in which it may delete is used. */
  private deleteKeys(slot: number): void {
    if (this.core.queries.deletionOf(slot) === "now") this.data.delete(slot);
  }

  owns(slot: number): boolean {
    return this.up && this.core.queries.slot(slot).owner === "mine";
  }

  /** Returns true when a client that writes to this slot on this node gets OK. */
  serves(slot: number): boolean {
    // The core may have won an election whose effects still wait for the disk.
    if (!this.data.up || this.data.isReplica) return false;
    if (this.isAsleep || this.paused || this.lacksLease || this.leaving.has(slot)) return false;
    // The next write would notice the end of the lease, even before a tick does.
    if (this.clockMs >= this.core.leaseEndMs && !this.world.sabotage.skipsLeaseCheck) return false;
    if (this.core.durable?.pausesWrites || this.core.durable?.service === "none") return false;
    return this.owns(slot) && this.core.queries.state === "ok";
  }
}

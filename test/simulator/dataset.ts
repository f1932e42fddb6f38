/**
 * The data of a simulated machine, and its replication by the real replication core. A few slots represent all. Each
 * slot stores the chain of writes that led to its value, which shows the acknowledged writes lost by a change of
 * primary. The stream between the nodes contains commands of the simulator's own, in RESP:
 *
 *   WRITE id          the write with this number, which must follow the slot's last one
 *   RESTORE slot id   the value of a slot that has moved here
 *   DEL slot          the keys of a slot that has moved away
 */

import { latin1, latin1Text } from "../../src/base/bytes/bytes.ts";
import type { Prng } from "../../src/base/prng.ts";
import { historyTagOf } from "../../src/base/redis/deaths.ts";
import type { ClusterCore } from "../../src/cluster/core.ts";
import type { ReplicationFacts } from "../../src/cluster/events.ts";
import { ownerOf } from "../../src/persistence/position-markers.ts";
import type { FilePoint } from "../../src/persistence/recovery.ts";
import { ReplicationCore } from "../../src/replication/core.ts";
import type {
  ReplicationEffect,
  ReplicationEvent,
  ReplicationHistory,
} from "../../src/replication/events.ts";
import { LAZY_CAPABILITY, type LazyHost, WAKE_SIGNAL } from "../../src/replication/lazy-rules.ts";
import type { StreamLog } from "../../src/replication/stream-log.ts";
import { encodeCommand } from "../../src/resp/command.ts";
import { defaultReplicationOptions } from "../support/replication/options.ts";
import { AppendLog } from "./append-log.ts";
import { BrokenInvariant } from "./checks.ts";
import { DurableShell } from "./durable/shell.ts";
import { LazyStream } from "./lazy-stream.ts";
import type { Host, Machine, Network, Packet, Socket } from "./network.ts";
import type { Write, Writes } from "./writes.ts";

/** One slot of each primary in the layout. */
export const watchedSlots: readonly number[] = [100, 6000, 12_000];

/** The primary that a replica was told to replicate. */
export interface Upstream {
  readonly nodeId: string;
  readonly host: string;
  readonly port: number;
}

export interface DataWorld {
  readonly prng: Prng;
  readonly network: Network;
  readonly writes: Writes;
  /** True: machines have append-only files. False: they save a snapshot every second. */
  readonly appendOnly: boolean;
  /** Most starts of a node have `aof-preallocate yes`. */
  readonly preallocates?: boolean;
  /** True: replicas become lazy, because primaries ping often and clients rarely use WAIT. */
  readonly hasLazyReplicas?: boolean;
  /** Counts how replicas have got their data. */
  readonly catchUps: { copies: number; continued: number; fromFile: number; rewinds: number };
  readonly sabotage: {
    readonly ignoresDivergence?: boolean;
    readonly skipsReadBarrier?: boolean;
    readonly skipsCatchUp?: boolean;
  };
  note(line: string): void;
  after(delayMs: number, run: () => void): void;
}

/** The machine that has this data. */
export interface Owner {
  onReplicationChanged(isForced?: boolean): void;
  readonly core: Pick<ClusterCore, "durable">;
  readonly name: string;
  readonly machine?: Machine | undefined;
  readonly id: string;
  readonly port: number;
  readonly up: boolean;
  readonly clockMs: number;
  readonly clockErrorMs: number;
  readonly diskMs: number;
  readonly luck: Prng;
  readonly asleepUntilMs: number;
  readonly isAsleep: boolean;
  /** The replication ID that replicas were told last before the start. */
  readonly historyBeforeStart: string;
  onHistoryShared(replid: string, replica?: string): void;
  /** A replica has writes that this primary lost by a crash. Returns true if that replica should take over. */
  onReplicaAhead(leadBytes?: number): boolean;
  onReplicaRefused(replica: string): void;
}

interface File {
  readonly values: ReadonlyMap<number, Write>;
  readonly history: ReplicationHistory | null;
}

interface Client {
  readonly socket: Socket;
  input: string;
  isStreaming: boolean;
}

/** A write whose client waits until replicas have it (WAIT). */
interface Wait {
  readonly write: Write;
  readonly endOffset: number;
}

const loadMaxMs = 1000;
const waitsMax = 8;
const options = {
  ...defaultReplicationOptions,
  clusterEnabled: true,
  timeoutMs: 10_000,
  disklessSyncDelayMs: 0,
};

export class Dataset implements Host {
  readonly losesMessages = false;
  readonly values = new Map<number, Write>();
  upstream: Upstream | null = null;
  durable: DurableShell | undefined;
  /** How long a busy replica needs to execute what it receives. */
  lagMs = 0;
  /** Why no data set of a primary can be loaded. */
  loadFault: string | undefined;
  /** Null until the data is loaded. */
  protected core: ReplicationCore | null = null;
  /** What a restart finds on the disk. Null: no file. */
  private file: File | null = null;
  protected readonly log: AppendLog | undefined;
  private claimedCutFrom = Infinity;
  private streamLog: StreamLog | undefined;
  private life = 0;
  protected startedEmpty = false;
  private readonly clients = new Map<number, Client>();
  private readonly clientIds = new Map<Socket, number>();
  private lastClientId = 0;
  private link: { readonly id: number; readonly socket: Socket } | null = null;
  /** Bytes of the primary's stream that are not a complete command yet. */
  private stream = "";
  private received = "";
  private transferId = 0;
  private waits: Wait[] = [];
  private readonly unread = new LazyStream((bytes) => {
    if (this.link !== null) this.handle({ kind: "primaryData", linkId: this.link.id, bytes });
  });

  constructor(
    private readonly owner: Owner,
    protected readonly world: DataWorld,
  ) {
    if (!world.appendOnly) return;
    this.log = new AppendLog({
      luck: owner.luck,
      diskMs: () => owner.diskMs,
      nowMs: () => owner.clockMs,
      after: (delayMs, run) => world.after(delayMs, run),
      note: (line) => world.note(`${owner.name} ${line}`),
      image: () => this.image(),
      replay: (commands) => this.replay(commands),
      core: () => this.core,
      name: owner.name,
      isInSite: owner.machine !== undefined,
      settings: world.preallocates ? {} : { "aof-preallocate": false },
    });
  }

  get name(): string {
    return this.owner.name;
  }

  get machine(): Machine | undefined {
    return this.owner.machine;
  }

  get address(): number {
    return this.owner.port;
  }

  get up(): boolean {
    return this.owner.up && this.core !== null;
  }

  get asleepUntilMs(): number {
    return this.owner.asleepUntilMs;
  }

  get isReplica(): boolean {
    return this.core?.isReplica ?? false;
  }

  get linkUp(): boolean {
    return this.core?.linkUp ?? false;
  }

  get isLazy(): boolean {
    return this.core?.lazy.isLazy ?? false;
  }

  get facts(): ReplicationFacts {
    const { core } = this;
    const { clockMs } = this.owner;
    if (core === null) return { offset: 0, lastContactMs: 0, linkUp: false, loading: true };
    const lastContactMs = core.isReplica ? Math.max(0, clockMs - core.dataAgeMs(clockMs)) : 0;
    const { offset, isCaughtUp: linkUp, missingData, fileOffset } = core;
    const file = this.log?.facts;
    return {
      offset,
      historyTag: historyTagOf(core.replid),
      lastContactMs,
      linkUp,
      loading: false,
      missingData,
      fileOffset,
      lastMarker: this.log?.endMarker,
      hasCurrentFile: file?.hasCurrentFile,
      loadedOffset: file?.loadedOffset,
    };
  }

  // --- the process ---

  /** Loads the file, after the cluster core has decided which role this node has. */
  load(): void {
    this.streamLog = this.log?.open();
    this.begin();
  }

  protected begin(copyNeed?: ReplicationEvent): void {
    const { upstream, world, owner, streamLog } = this;
    this.core = new ReplicationCore({
      options: {
        ...options,
        port: owner.port,
        ...(world.hasLazyReplicas && { pingPeriodSeconds: 1 }),
      },
      random: world.prng,
      nowMs: owner.clockMs,
      primary: upstream,
      restored: null,
      streamLog,
      lazyHost: world.hasLazyReplicas ? this.newLazyHost() : undefined,
    });
    this.core.beginLoading();
    this.durable ??= this.openDurable();
    const reached = this.loadFiles(this.core);
    if (copyNeed !== undefined) this.handle(copyNeed);
    if (owner.machine !== undefined) this.core.vouchForFile(reached);
    this.durable?.apply();
    this.tick();
  }

  /** What the server does when its cluster core has entered or left the durable mode while the node runs. */
  followMode(): void {
    const { durable, log } = this;
    if (this.core === null || (durable === undefined) === (this.owner.core.durable === null))
      return;
    if (durable === undefined) {
      const { copy } = this.openDurable();
      log.keepPositions(copy);
      copy.onLoaded(undefined);
      this.durable.apply();
      return;
    }
    this.durable = undefined;
    log.dropPositions();
    durable.copy.end();
  }

  private newLazyHost(): LazyHost {
    return {
      name: this.world.prng.hex(12),
      facts: () => ({
        canCatchUp: true,
        listenerCount: 0,
        replicaCount: this.core?.replicaCount ?? 0,
        syncsEachWrite: this.durable !== undefined,
      }),
    };
  }

  /** Called whenever the process wakes, before it does anything else. */
  beginTurn(): void {
    if (!this.world.sabotage.skipsCatchUp) this.unread.catchUp();
  }

  /** A node must not vote, stand or take over with less data than has reached its machine. */
  checkCaughtUp(action: string): void {
    const { bytes } = this.unread;
    if (bytes > 0)
      throw new BrokenInvariant(`${this.name} ${action} with ${bytes} unread bytes of its stream`);
  }

  /** Returns how far the append-only file reaches. `recovery/data.ts` also loads damaged and restored files. */
  protected loadFiles(core: ReplicationCore): FilePoint | undefined {
    const { owner, file } = this;
    for (const [slot, write] of file?.values ?? []) this.values.set(slot, write);
    const hardState = owner.core.durable?.core.hardState;
    const copy = hardState && { ...hardState, owner: ownerOf(owner.id, hardState.shard) };
    const reached = this.log?.start({ record: {}, copy }, this.durable?.copy);
    this.startedEmpty = file === null && reached === undefined;
    core.endLoading(file?.history ?? null, reached);
    if (reached === undefined) this.durable?.copy.onLoaded(undefined);
    return reached;
  }

  /** Executes the commands of a file, and returns how many have failed. */
  protected replay(commands: string): number {
    this.executeAll(commands);
    return 0;
  }

  private get cutFrom(): number {
    return this.streamLog?.reach()?.cutFrom ?? Infinity;
  }

  /** Cuts the file, and loads it again. Meanwhile the cluster core runs, and may change the role. */
  private rewind(offset: number): void {
    const { world, log } = this;
    const life = this.life;
    world.catchUps.rewinds++;
    const copyNeed = this.core!.copyNeed;
    // A rewrite may have begun since the handshake. Then the replica gets all data.
    const isTooFar = this.claimedCutFrom <= offset && offset < this.cutFrom;
    log?.takeBack(offset, (isCut) => {
      if (!isCut && !isTooFar)
        throw new BrokenInvariant(`${this.name} cannot cut its file at ${offset}`);
      const begin = (): void => {
        if (this.life !== life) return;
        if (this.owner.isAsleep) world.after(20, begin);
        else this.begin(isCut ? undefined : copyNeed);
      };
      world.after(world.prng.below(loadMaxMs), begin);
    });
    this.handle({ kind: "end" });
    this.core = null;
    this.values.clear();
    world.network.dropHost(this);
    this.clients.clear();
    this.clientIds.clear();
  }

  private openDurable(): DurableShell | undefined {
    const { owner, world, life } = this;
    const soon = (action: () => void, delayMs = 0): void =>
      world.after(delayMs, () => {
        if (this.life !== life || this.core === null) return;
        if (owner.isAsleep) soon(action, 20);
        else action();
      });
    if (owner.core.durable === null) return undefined;
    this.durable = new DurableShell(owner.core.durable, world.writes, {
      replication: () => this.core,
      soon,
      replicate: (event) => this.handle(event),
      step: () => owner.onReplicationChanged(true),
      sync: () => this.log?.syncPosition(),
      steadyMs: () => owner.clockMs,
      systemMs: () => world.nowMs + owner.clockErrorMs,
      ping: () => {
        if (world.sabotage.skipsReadBarrier) return owner.core.durable!.writtenOffset;
        if (this.core?.ping() !== true) return undefined;
        const { offset } = this.core;
        this.pump();
        return offset;
      },
    });
    return this.durable;
  }

  /** Ends the process. Without `isSynced`, what was written since the last `sync` is lost. */
  stop(isSynced: boolean): void {
    if (isSynced) this.sync();
    this.log?.stop(!isSynced);
    this.life++;
    this.core = null;
    this.durable = undefined;
    this.upstream = null;
    this.values.clear();
    this.clients.clear();
    this.clientIds.clear();
    this.link = null;
    this.unread.clear();
    this.stream = "";
    this.waits = [];
    this.transferId++;
  }

  /** Saves a snapshot, unless there is an append-only file. */
  sync(): void {
    if (this.core === null || this.log !== undefined) return;
    this.file = { values: new Map(this.values), history: this.core.historyToSave() };
  }

  deleteFile(): void {
    this.file = null;
    this.log?.deleteFiles();
  }

  tick(): void {
    this.beginTurn();
    this.handle({ kind: "tick" });
    if (this.core !== null) this.log?.tick();
  }

  // --- the data ---

  write(slot: number, atMs: number): Write {
    const previous = this.values.get(slot) ?? null;
    const write = this.world.writes.create({ slot, atMs, writer: this.name, previous });
    this.values.set(slot, write);
    this.feed("WRITE", write.id);
    return write;
  }

  /** A client waits until replicas have this write, the last one of this node. */
  wait(write: Write): void {
    if (this.core === null) return;
    this.waits = [...this.waits.slice(1 - waitsMax), { write, endOffset: this.core.offset }];
    this.handle({ kind: "requestAcks" });
  }

  restore(slot: number, write: Write): void {
    this.values.set(slot, write);
    this.feed("RESTORE", slot, write.id);
  }

  delete(slot: number): void {
    if (!this.values.delete(slot)) return;
    this.feed("DEL", slot);
  }

  clear(): void {
    this.values.clear();
    this.handle({ kind: "changeReplid" });
    if (this.streamLog?.isKept) this.log?.onEmptied();
  }

  /** A command of the primary fails here. */
  breakStream(): void {
    const linkId = this.link?.id ?? 0;
    this.handle({ kind: "streamBroken", linkId, reason: "unknown command", resumable: false });
  }

  /** Adds bytes to the stream that change nothing. */
  fill(byteCount: number): void {
    this.feed("FILL", "x".repeat(byteCount));
  }

  private feed(...words: readonly (string | number)[]): void {
    const bytes = encodeCommand(words.map(String));
    this.core?.feed(bytes);
    this.log?.append(bytes);
    this.durable?.onWritten(this.owner.clockMs);
    this.pump();
  }

  // --- decisions of the cluster core ---

  follow(upstream: Upstream): void {
    this.upstream = upstream;
    // The clients get an error.
    this.waits = [];
    this.handle({ kind: "setPrimary", ...upstream });
  }

  becomePrimary(): void {
    this.upstream = null;
    this.handle({ kind: "unsetPrimary" });
  }

  pausePings(paused: boolean): void {
    this.handle({ kind: "pingsPaused", paused });
  }

  // --- connections ---

  onInbound(socket: Socket): void {
    const id = ++this.lastClientId;
    this.clients.set(id, { socket, input: "", isStreaming: false });
    this.clientIds.set(socket, id);
  }

  onOpened(socket: Socket): void {
    if (this.link?.socket !== socket) return;
    this.handle({ kind: "primaryConnected", linkId: this.link.id });
  }

  onClosed(socket: Socket, reason: string): void {
    this.beginTurn();
    if (this.link?.socket === socket) {
      const { id } = this.link;
      this.link = null;
      this.handle({ kind: "primaryClosed", linkId: id, reason });
      return;
    }
    const clientId = this.clientIds.get(socket);
    if (clientId === undefined) return;
    this.forget(clientId, socket);
    this.handle({ kind: "clientClosed", clientId });
  }

  onPacket(socket: Socket, bytes: Packet): void {
    if (!(bytes instanceof Uint8Array)) throw new Error(`${this.name} got a message of the bus`);
    if (this.link?.socket === socket) {
      this.unread.receive(bytes, this.isLazy);
      return;
    }
    this.beginTurn();
    const clientId = this.clientIds.get(socket);
    const client = this.clients.get(clientId ?? 0);
    if (clientId === undefined || client === undefined) return;
    client.input += latin1Text(bytes);
    while (this.clients.has(clientId)) {
      if (client.input.startsWith("\n")) {
        client.input = client.input.slice(1);
        this.handle({ kind: "replicaNewline", clientId });
        continue;
      }
      const command = takeCommand(client.input);
      if (command === null) return;
      client.input = client.input.slice(command.length);
      this.onCommand(clientId, client, command.words);
    }
  }

  private forget(clientId: number, socket: Socket): void {
    this.clientIds.delete(socket);
    this.clients.delete(clientId);
  }

  /** Handles a command that a replica has sent. */
  private onCommand(clientId: number, { socket }: Client, words: readonly string[]): void {
    const [name, ...args] = words;
    if (name === "PING") socket.send(latin1("+PONG\r\n"));
    else if (name === "CLUSTER") socket.send(latin1(`$40\r\n${this.owner.id}\r\n`));
    else if (name === "REPLCONF") this.handle({ kind: "replconf", clientId, args });
    else if (name === "PSYNC") {
      const [replid = "", offset = ""] = args;
      if (this.refusesSync(clientId, replid, Number(offset) - 1)) {
        socket.send(latin1("-NOMASTERLINK This master has lost writes that you have\r\n"));
        const address = this.core?.announcedAddress(clientId, "127.0.0.1");
        if (address && this.owner.up) this.owner.onReplicaRefused(address);
        return;
      }
      const { core } = this;
      const { partialOk = 0, full = 0 } = core?.counters ?? {};
      const isFalse = this.world.sabotage.ignoresDivergence && core !== null && replid !== "?";
      const request = { replid: isFalse ? core.replid : replid, offset };
      this.handle({ kind: "sync", clientId, peerIp: "127.0.0.1", pendingOutput: false, request });
      if (core === null || this.core !== core) return;
      this.world.catchUps.continued += core.counters.partialOk - partialOk;
      this.world.catchUps.copies += core.counters.full - full;
      if (!core.isReplica && core.replicaAddress(clientId) !== null)
        this.owner.onHistoryShared(core.replid, core.replicaAddress(clientId) ?? undefined);
    } else throw new Error(`${this.name} got ${words.join(" ")} from a replica`);
  }

  onWritesMissed(): void {
    this.handle({ kind: "writesMissed", silenceMs: 4000 });
  }

  protected refusesSync(clientId: number, asked: string, position: number): boolean {
    const { core, owner } = this;
    if (!this.isBehind(clientId, asked, position)) return false;
    return owner.onReplicaAhead(
      core?.bytesBehind(asked.replace("?", ""), position, owner.historyBeforeStart),
    );
  }

  protected isBehind(clientId: number, asked: string, position: number): boolean {
    const { core, owner } = this;
    const replid = asked.replace(/^\?/, "");
    if (replid === "") return false;
    if (core?.isOvertaken(clientId, replid, owner.historyBeforeStart)) return true;
    if (!this.startedEmpty) {
      return core?.isBehind(replid, position, owner.historyBeforeStart) === true;
    }
    return position > 0 && this.values.size === 0;
  }

  // --- the core ---

  private handle(event: ReplicationEvent): void {
    if (event.kind === "primaryConnected") this.claimedCutFrom = this.cutFrom;
    const { core } = this;
    if (core === null) return;
    const wasLinkUp = core.linkUp;
    for (const effect of core.handle(event, this.owner.clockMs)) {
      if (this.core !== core) return;
      this.durable?.copy.onEffect(effect);
      this.perform(effect);
    }
    this.pump();
    if (!wasLinkUp && core.linkUp) this.owner.onReplicationChanged();
  }

  /** Sends the stream to the replicas. */
  private pump(): void {
    const { core } = this;
    if (core === null) return;
    for (const [clientId, { socket, isStreaming }] of this.clients) {
      if (!isStreaming) continue;
      for (let view = core.pending(clientId); view !== null; view = core.pending(clientId)) {
        socket.send(view.slice());
        core.sent(clientId, view.length);
      }
    }
    core.grants.takeSignals((clientId) => this.clients.get(clientId)?.socket.send(WAKE_SIGNAL));
  }

  private perform(effect: ReplicationEffect): void {
    const { world } = this;
    switch (effect.kind) {
      case "send":
        this.clients.get(effect.clientId)?.socket.send(effect.bytes.slice());
        return;
      case "close": {
        const socket = this.clients.get(effect.clientId)?.socket;
        if (socket === undefined) return;
        this.forget(effect.clientId, socket);
        socket.close();
        return;
      }
      case "streamReady": {
        const client = this.clients.get(effect.clientId);
        if (client !== undefined) client.isStreaming = true;
        return;
      }
      case "acknowledged":
        this.onAcknowledged(effect.clientId, effect.offset);
        return;
      case "startSnapshot":
        this.sendSnapshot(effect.snapshotId, effect.clientIds);
        return;
      case "connectPrimary":
        this.link = {
          id: effect.linkId,
          socket: world.network.connect(this, effect.port, effect.host),
        };
        return;
      case "sendPrimary":
        if (this.link?.id === effect.linkId) this.link.socket.send(effect.bytes.slice());
        return;
      case "closePrimary":
        if (this.link?.id !== effect.linkId) return;
        this.link.socket.close();
        this.link = null;
        return;
      case "rdbBegin":
        this.received = "";
        this.transferId++;
        return;
      case "rdbChunk":
        this.received += latin1Text(effect.bytes);
        return;
      case "rdbEnd":
        this.loadReceived(effect.linkId);
        return;
      case "rdbAbort":
        this.transferId++;
        return;
      case "rewind":
        this.rewind(effect.offset);
        return;
      case "streamBegin":
        this.log?.onStreamBegin();
        this.stream = "";
        return;
      case "streamEnd":
        this.unread.clear();
        this.stream = "";
        return;
      case "streamData":
        this.stream += latin1Text(effect.bytes);
        this.executeLater(effect.linkId);
        return;
      case "log":
        if (effect.text.includes("bytes of the append only file")) world.catchUps.fromFile++;
        if (effect.level === "warning") world.note(`${this.name} ${effect.text}`);
        return;
      default:
        return;
    }
  }

  private onAcknowledged(clientId: number, offset: number): void {
    const holder = this.clients.get(clientId)?.socket.peerName;
    if (holder === undefined) return;
    for (const { write, endOffset } of this.waits) {
      if (endOffset <= offset) this.world.writes.confirm(write, [this.name, holder]);
    }
  }

  // --- data sets and the stream ---

  /** Returns the commands that create the current data. */
  image(): string {
    return [...this.values]
      .map(([slot, { id }]) => latin1Text(encodeCommand(["RESTORE", `${slot}`, `${id}`])))
      .join("");
  }

  private sendSnapshot(snapshotId: number, clientIds: readonly number[]): void {
    const { world, core } = this;
    const image = this.image();
    world.after(world.prng.below(loadMaxMs), () => {
      if (this.core !== core) return;
      for (const id of clientIds) this.clients.get(id)?.socket.send(latin1(image));
      this.handle({ kind: "snapshotStreamed", snapshotId });
    });
  }

  private loadReceived(linkId: number): void {
    const { world, transferId } = this;
    world.after(world.prng.below(loadMaxMs), () => {
      if (this.transferId !== transferId) return;
      if (this.loadFault !== undefined) {
        this.handle({ kind: "rdbFailed", linkId, reason: this.loadFault });
        return;
      }
      this.log?.restart();
      this.values.clear();
      this.executeAll(this.received);
      this.handle({ kind: "rdbLoaded", linkId });
    });
  }

  private executeLater(linkId: number): void {
    const { lagMs, core, world } = this;
    if (lagMs === 0) {
      this.executeStream(linkId);
      return;
    }
    world.after(lagMs, () => {
      if (this.core === core) this.executeStream(linkId);
    });
  }

  private executeStream(linkId: number): void {
    while (this.link?.id === linkId) {
      const command = takeCommand(this.stream);
      if (command === null) return;
      const bytes = latin1(this.stream.slice(0, command.length));
      this.stream = this.stream.slice(command.length);
      const [name, , , option, tickets = ""] = command.words;
      if (option === LAZY_CAPABILITY) this.handle({ kind: "lazyGranted", tickets });
      else if (name === "REPLCONF") this.handle({ kind: "ackRequested", linkId });
      this.execute(command.words);
      this.core?.appendExecuted(bytes);
      this.log?.onExecuted(bytes);
      if (!/^(ping|replconf|)$/i.test(command.words[0] ?? "")) this.log?.append(bytes);
      this.durable?.copy.onExecuted();
    }
  }

  private executeAll(commands: string): void {
    let rest = commands;
    for (let command = takeCommand(rest); command !== null; command = takeCommand(rest)) {
      this.execute(command.words);
      rest = rest.slice(command.length);
    }
  }

  protected execute([name, ...args]: readonly string[]): void {
    const [first = 0, second = 0] = args.map(Number);
    if (name === "DEL") this.values.delete(first);
    if (name === "RESTORE") this.values.set(first, this.world.writes.find(second));
    if (name !== "WRITE") return;
    const write = this.world.writes.find(first);
    const last = this.values.get(write.slot) ?? null;
    if (last !== write.previous) {
      throw new BrokenInvariant(
        `${this.name} executes write ${write.id} of slot ${write.slot} after ${last?.id}, ` +
          `not after ${write.previous?.id}`,
      );
    }
    this.values.set(write.slot, write);
  }
}

/** Takes the first command from RESP text. Null: it is not complete. */
function takeCommand(text: string): { words: string[]; length: number } | null {
  if (text.startsWith("\n")) return { words: [], length: 1 };
  let at = text.indexOf("\r\n") + 2;
  if (at < 2) return null;
  const words: string[] = [];
  for (let left = Number(text.slice(1, at - 2)); left > 0; left--) {
    const start = text.indexOf("\r\n", at) + 2;
    if (start < 2) return null;
    const end = start + Number(text.slice(at + 1, start - 2));
    if (text.length < end + 2) return null;
    words.push(text.slice(start, end));
    at = end + 2;
  }
  return { words, length: at };
}

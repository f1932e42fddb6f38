/** A sentinel's process: the real core, driver, links and file, with a simulated clock, disk and sockets. */

import type { Address } from "../../../src/base/net/address.ts";
import { Prng } from "../../../src/base/prng.ts";
import { integer, ok, type ReplyValue, simple } from "../../../src/base/redis/reply.ts";
import type { SocketEvents } from "../../../src/resp/link.ts";
import { SentinelCore } from "../../../src/sentinel/core.ts";
import {
  SentinelDriver,
  type SentinelHost,
  type SentinelSocket,
} from "../../../src/sentinel/driver.ts";
import { loadLines } from "../../../src/sentinel/file/read.ts";
import { sentinelLines } from "../../../src/sentinel/file/write.ts";
import type { Periods } from "../../../src/sentinel/periods.ts";
import { type Group, State } from "../../../src/sentinel/state.ts";
import type { Packet, Socket } from "../network.ts";
import { type Elections, must } from "./elections.ts";
import {
  commandsIn,
  listenerOf,
  loopback,
  type ProcessWorld,
  SimProcess,
  sentinelPort,
} from "./process.ts";
import { type SimGroup, type SimServer, serverAt } from "./server.ts";

/** Bugs that are planted to show that the checks find them. */
export type Sabotage = "savesNoVote" | "votesTwice" | "needsNoMajority" | "demotesNobody";

export interface SentinelWorld extends ProcessWorld {
  readonly elections: Elections;
  readonly groups: readonly SimGroup[];
  readonly sentinels: readonly SimSentinel[];
  readonly periods: Partial<Periods>;
  readonly sabotage: Sabotage | undefined;
  onEvent(sentinel: SimSentinel, channel: string): void;
}

export class SimSentinel extends SimProcess<SentinelWorld> {
  readonly id: string;
  /** The lines of its file. */
  file: string[][] = [];
  canSave = true;
  /** What its clock is ahead of the world's. */
  aheadMs = 0;
  readonly warnings: string[] = [];
  private driver: SentinelDriver | undefined;
  private readonly sockets = new Map<Socket, SocketEvents>();
  /** The elections that it has skipped, as `group epoch`. */
  private readonly forced = new Set<string>();
  private isForcing = false;

  constructor(world: SentinelWorld, machine: number) {
    super(world, machine, sentinelPort, `S${machine}`);
    this.id = world.prng.hex(40);
  }

  get state(): State | undefined {
    return this.driver?.core.context.state;
  }

  viewOf({ name }: SimGroup): Group | undefined {
    return this.state?.groups.get(name);
  }

  primaryOf(group: SimGroup): SimServer | undefined {
    const view = this.viewOf(group);
    return view && serverAt(group, this.machineNumber, view.primary.address);
  }

  start(): void {
    this.note("starts");
    this.up = true;
    const state = new State(this.id, { port: sentinelPort, password: "" });
    Object.assign(state.periods, this.world.periods);
    const core = new SentinelCore(
      state,
      new Prng(this.world.prng.uint32()),
      this.clockMs(),
      () => true,
    );
    const fault = loadLines(core.context, this.file);
    must(fault === undefined, `${this.label} cannot read its file: ${fault?.reason}`);
    this.driver = new SentinelDriver(core, this.hostOf(core));
    this.driver.start();
  }

  override crash(): void {
    super.crash();
    this.driver = undefined;
    this.sockets.clear();
  }

  /** SENTINEL FAILOVER. Returns true if it has begun. */
  failOver(group: SimGroup, isCoordinated: boolean): boolean {
    if (!this.isAwake) return false;
    const words = ["FAILOVER", group.name, ...(isCoordinated ? ["COORDINATED"] : [])];
    this.note(`gets ${words.join(" ")}`);
    this.isForcing = !isCoordinated;
    const hasBegun = this.driver!.command(words).kind === "simple";
    if (hasBegun && this.isForcing)
      this.forced.add(`${group.name} ${this.viewOf(group)?.vote.epoch}`);
    this.isForcing = false;
    return hasBegun;
  }

  /** A hello that is published on the sentinel itself. */
  hear(text: string): void {
    this.driver!.dispatch({ type: "hello", link: 0, text });
  }

  describe(): string {
    const views = [...(this.state?.groups.values() ?? [])].map(
      ({ name, primary, configEpoch, replicas, peers, failover }) =>
        `${name}: ${primary.address.host} in epoch ${configEpoch}, ${replicas.length} replicas, ` +
        `${peers.length} peers${failover ? `, ${failover.step}` : ""}`,
    );
    return `${this.label} ${this.up ? views.join("; ") : "down"}`;
  }

  override onOpened(socket: Socket): void {
    this.sockets.get(socket)?.onOpen();
  }

  override onPacket(socket: Socket, packet: Packet): void {
    const events = this.sockets.get(socket);
    if (events === undefined) super.onPacket(socket, packet);
    else events.onData(packet as Uint8Array);
  }

  override onClosed(socket: Socket, reason: string): void {
    super.onClosed(socket, reason);
    this.sockets.get(socket)?.onClose(reason);
  }

  protected run([name, ...words]: string[]): ReplyValue {
    if (name === "PING") return simple("PONG");
    if (name === "CLIENT") return ok;
    if (name === "PUBLISH") {
      this.hear(words[1]!);
      return integer(1);
    }
    const group = this.groupAt(words[2]);
    if (this.world.sabotage === "votesTwice") this.viewOf(group)!.vote = { leader: "", epoch: 0 };
    const reply = this.driver!.command(words);
    const [, leader, epoch] = reply.kind === "array" ? reply.items : [];
    if (this.up && leader?.kind === "bulk" && leader.text !== "*" && epoch?.kind === "integer")
      this.onVote(group, String(leader.text), Number(epoch.value));
    return reply;
  }

  private clockMs(): number {
    return this.world.nowMs + this.aheadMs;
  }

  private groupAt(port: string | undefined): SimGroup {
    return this.world.groups.find((group) => group.port === Number(port))!;
  }

  private savedEpoch(directive: string, name: string): number {
    return Number(
      this.file.find(([kind, group]) => kind === directive && group === name)?.[2] ?? 0,
    );
  }

  private checkEpochs({ groups }: State): void {
    for (const { name, configEpoch } of groups.values())
      must(configEpoch >= this.savedEpoch("config-epoch", name), "an epoch has gone back");
  }

  /** A vote leaves the process. */
  private onVote({ name }: SimGroup, leader: string, epoch: number): void {
    this.world.elections.onVote(
      name,
      epoch,
      this.id,
      leader,
      this.savedEpoch("leader-epoch", name),
    );
  }

  private onElected(name: string): void {
    const { elections, groups, sentinels } = this.world;
    const group = groups.find((each) => each.name === name)!;
    const { epoch } = this.viewOf(group)!.vote;
    if (this.isForcing || this.forced.has(`${name} ${epoch}`)) return;
    const needed = Math.max(group.quorum, Math.floor(sentinels.length / 2) + 1);
    elections.onElected(name, epoch, this.id, needed);
  }

  private onEvent(channel: string, text: string): void {
    if (channel === "+elected-leader") this.onElected(text.split(" ")[1]!);
    if (channel === "+new-epoch" || channel === "+switch-master") this.world.changes++;
    this.world.onEvent(this, channel);
  }

  /** After a crash, which may come between two effects, the old core reaches nothing. */
  private hostOf(core: SentinelCore): SentinelHost {
    const { world } = this;
    const isAlive = (): boolean => this.driver?.core === core;
    const after = (delayMs: number, action: () => void): void =>
      world.after(delayMs, () => {
        if (!isAlive()) return;
        if (!this.isAwake) after(this.asleepUntilMs + 1 - world.nowMs, action);
        else {
          if (world.sabotage !== undefined) this.sabotage(core.context.state);
          action();
        }
      });
    return {
      clock: { monotonicMs: () => this.clockMs() },
      system: { after },
      connect: (host, port, events) => this.connect({ host, port }, events, isAlive()),
      resolve: (_, done) => after(1, () => done("")),
      save: () => {
        if (!isAlive() || !this.canSave) return false;
        this.checkEpochs(core.context.state);
        this.file = sentinelLines(core.context).map(({ text }) => text.split(" ").slice(1));
        if (world.sabotage === "savesNoVote")
          this.file = this.file.filter(([kind]) => kind !== "leader-epoch");
        return true;
      },
      log: (level, text) => {
        if (!isAlive()) return;
        this.note(text);
        if (level === "warning") this.warnings.push(text);
        const confirmed = /^Some sentinels of '(\w+)'.* Confirming/.exec(text);
        if (confirmed) this.onElected(confirmed[1]!);
      },
      publish: (channel, text) => isAlive() && this.onEvent(channel, text),
      runScript: () => undefined,
      crash: () => this.crash(),
    };
  }

  private sabotage({ groups }: State): void {
    for (const { failover, peers, replicas } of groups.values()) {
      if (this.world.sabotage === "needsNoMajority" && failover !== undefined)
        for (const peer of peers) peer.vote = { leader: this.id, epoch: failover.epoch };
      if (this.world.sabotage === "demotesNobody" && failover === undefined)
        for (const replica of replicas) replica.reconf = "sent";
    }
  }

  private connect(to: Address, events: SocketEvents, isAlive: boolean): SentinelSocket {
    const socket = this.world.network.connect(this, listenerOf(this.machineNumber, to));
    if (isAlive) this.sockets.set(socket, events);
    else socket.close();
    return {
      unsentBytes: 0,
      localIp: to.host === loopback ? loopback : this.name,
      remoteIp: to.host,
      write: (bytes) => {
        // To another sentinel, only a question has six words.
        if (to.port === sentinelPort && bytes[1] === 0x36 && this.sockets.has(socket)) {
          const [, , , port, epoch, leader] = commandsIn(bytes)[0]!;
          if (leader !== "*") this.onVote(this.groupAt(port), leader!, Number(epoch));
        }
        socket.send(bytes);
      },
      close: () => {
        this.sockets.delete(socket);
        socket.close();
      },
    };
  }
}

/**
 * A simulated network of TCP-like connections with delays, loss and partitions in either direction. The bytes of one
 * connection arrive in order. A partition holds them back, as TCP sends them again later. So does loss, but on the
 * cluster bus it drops single messages, which is worse than real TCP. A peer that refuses connections or disappears
 * causes the same events as on a real socket.
 */
import type { Prng } from "../../src/base/prng.ts";
import type { BusMessage } from "../../src/cluster/bus/message.ts";

/** What is sent in one piece. A quick simulation does not encode the messages of the bus. */
export type Packet = Uint8Array | BusMessage;

export interface Scheduler {
  readonly nowMs: number;
  after(delayMs: number, run: () => void): void;
}

/** A machine that runs several nodes, and has an address of its own. */
export interface Machine {
  readonly name: string;
  readonly ip: string;
  /** Without power it does not even refuse connections. */
  readonly isOff: boolean;
  /** Nodes of different sites refuse each other on the bus. */
  readonly siteId: string | undefined;
}

/** A listening port of a machine, and what happens on its connections. */
export interface Host {
  /** The machine's name. */
  readonly name: string;
  /** Undefined: the node is a machine by itself, at 127.0.0.1. */
  readonly machine?: Machine | undefined;
  readonly address: number;
  readonly up: boolean;
  /** Until this time the process does nothing. */
  readonly asleepUntilMs: number;
  readonly losesMessages: boolean;
  onInbound(socket: Socket): void;
  onOpened(socket: Socket): void;
  onPacket(socket: Socket, packet: Packet): void;
  onClosed(socket: Socket, reason: string): void;
}

/** One end of a connection. */
export interface Socket {
  readonly host: Host;
  readonly ownIp: string;
  readonly peerIp: string;
  readonly peerName: string;
  send(packet: Packet): void;
  close(): void;
}

/** One of the ends of a way that can be blocked. */
type Place = Pick<Host, "name" | "machine">;

const placeOf = ({ name, machine }: Place): string => machine?.name ?? name;
const loopback = "127.0.0.1";
const retryMs = 50;
/** The first repetition of a lost packet or of an attempt to connect. */
const resendMs = 200;

export class Network {
  delayMinMs = 1;
  delayMaxMs = 20;
  /** The probability that a message is lost. */
  loss = 0;
  /** By machine: those that it cannot reach. */
  private readonly blocked = new Map<string, Set<string>>();
  /** The machines at both ends of these ways. */
  private readonly cut = new Set<string>();
  /** By machine: when its last partition ended. */
  private readonly healedMs = new Map<string, number>();
  /** By machine: the time that each packet occupies one of its replication links. */
  private readonly slowMs = new Map<string, number>();
  private walls: (readonly [caller: Host, callee: Host])[] = [];
  private readonly hosts: Host[] = [];
  readonly ends = new Set<End>();

  constructor(
    readonly scheduler: Scheduler,
    private readonly prng: Prng,
  ) {}

  add(host: Host): void {
    this.hosts.push(host);
  }

  remove(host: Host): void {
    this.hosts.splice(this.hosts.indexOf(host), 1);
  }

  /** Blocks everything from the first host to the second. */
  blockOneWay(source: Place, target: Place): void {
    const targets = this.blocked.get(placeOf(source)) ?? new Set();
    this.blocked.set(placeOf(source), targets.add(placeOf(target)));
    this.cut.add(placeOf(source)).add(placeOf(target));
  }

  block(left: Place, right: Place): void {
    this.blockOneWay(left, right);
    this.blockOneWay(right, left);
  }

  /** A firewall drops the connections that one host makes to the other's port. Those in the other direction still work. */
  wall(caller: Host, callee: Host): void {
    this.walls.push([caller, callee]);
  }

  isWalled(caller: Host, callee: Host): boolean {
    return this.walls.some(([source, target]) => source === caller && target === callee);
  }

  /**
   * Limits each replication link of this machine to one packet per `packetMs`, until `heal`. The cluster bus stays fast.
   * A primary writes every 100 ms, so with a longer time its replica keeps receiving data, but falls ever further behind.
   */
  slowReplication(place: Place, packetMs: number): void {
    this.slowMs.set(placeOf(place), packetMs);
  }

  /** Returns the least time between two packets on a link. Only the hosts of the bus lose messages. */
  slownessMs(source: Host, target: Host): number {
    if (this.slowMs.size === 0 || source.losesMessages) return 0;
    return Math.max(this.slowMs.get(placeOf(source)) ?? 0, this.slowMs.get(placeOf(target)) ?? 0);
  }

  /** Lets these hosts reach only each other. */
  isolate(group: readonly Host[]): void {
    const names = group.map(({ name }) => name);
    for (const host of this.hosts) {
      if (names.includes(host.name)) continue;
      for (const member of group) this.block(host, member);
    }
  }

  /** When this machine could last not reach another one. */
  lastCutMs(host: Place): number {
    const name = placeOf(host);
    return this.cut.has(name) ? this.scheduler.nowMs : (this.healedMs.get(name) ?? 0);
  }

  heal(): void {
    for (const name of this.cut) this.healedMs.set(name, this.scheduler.nowMs);
    this.cut.clear();
    this.blocked.clear();
    this.slowMs.clear();
    this.walls = [];
    this.loss = 0;
  }

  isBlocked(source: Place, target: Place): boolean {
    if (source.machine?.isOff || target.machine?.isOff) return true;
    if (this.blocked.size === 0) return false;
    return this.blocked.get(placeOf(source))?.has(placeOf(target)) ?? false;
  }

  /** Returns true when both directions are open. */
  connected(left: Place, right: Place): boolean {
    return !this.isBlocked(left, right) && !this.isBlocked(right, left);
  }

  delay(): number {
    return this.delayMinMs + this.prng.below(this.delayMaxMs - this.delayMinMs + 1);
  }

  lost(): boolean {
    return this.loss > 0 && this.prng.chance(this.loss);
  }

  /** `ip` matters only between machines with addresses of their own. */
  connect(source: Host, address: number, ip = loopback): Socket {
    const near = new End(this, source, source.machine === undefined ? loopback : ip);
    this.scheduler.after(this.delay(), () => this.tryToConnect(near, address, resendMs));
    return near;
  }

  private tryToConnect(near: End, address: number, waitMs: number): void {
    const target = this.hosts.find(
      (host) => host.address === address && (host.machine?.ip ?? loopback) === near.peerIp,
    );
    if (near.closed || target === undefined) return;
    const isOpen = this.connected(near.host, target) && !this.isWalled(near.host, target);
    if (!isOpen || target.asleepUntilMs >= this.scheduler.nowMs) {
      this.scheduler.after(waitMs, () => this.tryToConnect(near, address, waitMs * 2));
      return;
    }
    const isStranger = target.losesMessages && target.machine?.siteId !== near.host.machine?.siteId;
    if (!target.up || isStranger) {
      near.closeFromPeer("Connection refused");
      return;
    }
    const far = new End(this, target, near.ownIp);
    near.join(far);
    target.onInbound(far);
    this.scheduler.after(this.delay(), () => near.open());
  }

  /** Removes a host that has stopped. Its unsent bytes are lost, and its peers see their connections end. */
  dropHost(host: Host): void {
    for (const end of [...this.ends]) if (end.host === host) end.vanish();
  }
}

type Item = { readonly at: number; readonly packet: Packet | null };

export class End implements Socket {
  closed = false;
  readonly ownIp: string;
  private peer: End | null = null;
  private opened = false;
  private isCaller = false;
  private readonly unsent: Packet[] = [];
  /** Bytes on their way to the peer. Null is the end of the stream. */
  private readonly flight: Item[] = [];
  private lastAt = 0;
  private deliveredMs = 0;
  /** The peer cannot be reached now, and will be tried again. */
  private isWaiting = false;

  constructor(
    private readonly network: Network,
    readonly host: Host,
    readonly peerIp: string,
  ) {
    this.ownIp = host.machine?.ip ?? loopback;
    network.ends.add(this);
  }

  get peerName(): string {
    return this.peer?.host.name ?? "";
  }

  join(peer: End): void {
    this.peer = peer;
    this.isCaller = true;
    peer.peer = this;
    peer.opened = true;
  }

  open(): void {
    if (this.closed) return;
    if (this.host.asleepUntilMs >= this.network.scheduler.nowMs) {
      this.network.scheduler.after(retryMs, () => this.open());
      return;
    }
    this.opened = true;
    this.host.onOpened(this);
    for (const packet of this.unsent.splice(0)) this.push(packet);
  }

  send(packet: Packet): void {
    if (this.closed) return;
    if (!this.opened) this.unsent.push(packet);
    else if (!this.network.lost()) this.push(packet);
    else if (!this.host.losesMessages) this.push(packet, resendMs);
  }

  close(): void {
    if (this.closed) return;
    this.drop();
    this.push(null);
  }

  vanish(): void {
    this.flight.length = 0;
    this.close();
  }

  closeFromPeer(reason: string): void {
    if (this.closed) return;
    this.drop();
    this.host.onClosed(this, reason);
  }

  private drop(): void {
    this.closed = true;
    this.network.ends.delete(this);
  }

  private push(packet: Packet | null, addedMs = 0): void {
    const { scheduler } = this.network;
    const at = Math.max(this.lastAt, scheduler.nowMs + this.network.delay() + addedMs);
    this.lastAt = at;
    this.flight.push({ at, packet });
    scheduler.after(at - scheduler.nowMs, () => this.pump());
  }

  private pump(): void {
    const { peer, flight } = this;
    if (peer === null || this.isWaiting) return;
    const head = flight[0];
    if (head === undefined || head.at > this.network.scheduler.nowMs) return;
    const { scheduler } = this.network;
    const isAsleep = peer.host.asleepUntilMs >= scheduler.nowMs;
    const isWalled = this.isCaller && this.network.isWalled(this.host, peer.host);
    const isBusy =
      scheduler.nowMs - this.deliveredMs < this.network.slownessMs(this.host, peer.host);
    if (isAsleep || isWalled || isBusy || this.network.isBlocked(this.host, peer.host)) {
      this.isWaiting = true;
      scheduler.after(retryMs, () => {
        this.isWaiting = false;
        this.pump();
      });
      return;
    }
    flight.shift();
    this.deliveredMs = scheduler.nowMs;
    if (!peer.closed) {
      if (head.packet === null) peer.closeFromPeer("connection closed");
      else peer.host.onPacket(peer, head.packet);
    }
    this.pump();
  }
}

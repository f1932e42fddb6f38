/** What simulated servers and sentinels share: a listener on a machine, which reads commands and may crash or pause. */

import type { Address } from "../../../src/base/net/address.ts";
import type { Prng } from "../../../src/base/prng.ts";
import { encodeReply, type ReplyValue } from "../../../src/base/redis/reply.ts";
import { ReplyReader } from "../../../src/resp/reader.ts";
import type { Host, Network, Packet, Scheduler, Socket } from "../network.ts";

export const loopback = "127.0.0.1";
export const sentinelPort = 26_379;
/** The servers of the first group have this port, those of the second the next one. */
export const firstPort = 6379;

export const ipOf = (machine: number): string => `10.0.0.${machine}`;

/** The number by which the network knows a listener, for a process on this machine. */
export function listenerOf(machine: number, { host, port }: Address): number {
  return (host === loopback ? machine : Number(host.slice("10.0.0.".length))) * 100_000 + port;
}

export interface ProcessWorld extends Scheduler {
  readonly prng: Prng;
  readonly network: Network;
  /** How long a full synchronization takes until the replica drops its data. */
  readonly syncMs: number;
  /** Counts changes of a server's role, and of a sentinel's epoch or primary. */
  changes: number;
  note(line: string): void;
}

export interface Client {
  readonly socket: Socket;
  /** Commands that have not run yet. */
  readonly waiting: string[][];
  isSubscribed: boolean;
}

/** Packets are never split, so one reader serves all connections. */
export function commandsIn(packet: Packet): string[][] {
  return reader.read(packet as Uint8Array).map(({ items }) => items.map(({ text }) => text));
}
const reader = new ReplyReader();

export abstract class SimProcess<World extends ProcessWorld = ProcessWorld> implements Host {
  readonly name: string;
  readonly address: number;
  readonly own: Address;
  readonly losesMessages = false;
  up = false;
  asleepUntilMs = 0;
  protected readonly clients = new Map<Socket, Client>();

  constructor(
    protected readonly world: World,
    readonly machineNumber: number,
    port: number,
    readonly label: string,
  ) {
    this.name = ipOf(machineNumber);
    this.own = { host: this.name, port };
    this.address = listenerOf(machineNumber, this.own);
    world.network.add(this);
  }

  /** Returns undefined if the command must wait. */
  protected abstract run(words: string[], client: Client): ReplyValue | undefined;

  get isAwake(): boolean {
    return this.up && this.asleepUntilMs < this.world.nowMs;
  }

  note(text: string): void {
    this.world.note(`${this.label} ${text}`);
  }

  crash(): void {
    this.note("crashes");
    this.up = false;
    this.asleepUntilMs = 0;
    this.clients.clear();
    this.world.network.dropHost(this);
  }

  pause(durationMs: number): void {
    this.note(`pauses for ${durationMs} ms`);
    if (this.up) this.asleepUntilMs = this.world.nowMs + durationMs;
  }

  onInbound(socket: Socket): void {
    this.clients.set(socket, { socket, waiting: [], isSubscribed: false });
  }

  onOpened(_socket: Socket): void {}

  onPacket(socket: Socket, packet: Packet): void {
    const client = this.clients.get(socket)!;
    client.waiting.push(...commandsIn(packet));
    this.serve(client);
  }

  onClosed(socket: Socket, _reason: string): void {
    this.clients.delete(socket);
  }

  protected serve(client: Client): void {
    const { waiting, socket } = client;
    while (waiting.length > 0 && this.clients.has(socket)) {
      const reply = this.run(waiting[0]!, client);
      if (reply === undefined) return;
      waiting.shift();
      socket.send(encodeReply(reply, 2));
    }
  }
}

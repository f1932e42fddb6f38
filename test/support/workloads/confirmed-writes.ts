/**
 * Clients that write to a cluster, and let a replica confirm each write (WAIT 1). Such a write must survive any failure
 * that leaves one of the two nodes.
 */
import { expect } from "bun:test";
import type { NodeLine } from "../../../src/resp/node-lines.ts";
import { hashSlot } from "../clients/hash-slot.ts";
import { ReplyError, RespClient } from "../clients/resp-client.ts";
import { orSoak } from "../run/effort.ts";
import { pace, within } from "../run/time.ts";

/** Several clients, so that a shard that is down does not stop the writes to the others. */
const CLIENTS = 4;
const CONFIRM_WITHIN_MS = 200;
const REPLY_WITHIN_MS = 500;
const PAUSE_MS = orSoak(12, 2);
/** A write that a replica confirms costs several times as much. */
const CONFIRMED_PAUSE_MS = orSoak(30, 2);
/** Neighbouring slots mostly have one owner. Learning it for each slot would redirect most writes. */
const SLOTS_PER_RANGE = 256;
/** One write in so many goes to the next node in turn, which may wrongly take itself for the owner. */
const ANY_NODE_ONE_IN = 4;
const BATCH = 1000;

export interface WrittenNode {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly address: string;
  /** Its logs. */
  readonly history: string;
  readonly clientsPassword?: string;
  clusterNodes(): Promise<NodeLine[]>;
}

/** A `TestCluster` or a `TestSite`. */
export interface WrittenCluster {
  readonly members: readonly WrittenNode[];
  readonly runningMembers: readonly WrittenNode[];
}

export async function connect({ host, port, clientsPassword }: WrittenNode): Promise<RespClient> {
  const client = await RespClient.connect({ host, port });
  // If it fails, so does the next command.
  if (clientsPassword !== undefined) client.call("AUTH", clientsPassword).catch(() => null);
  return client;
}

let loadCount = 0;

export class ConfirmedWrites {
  /** Part of each value, so that the keys of an earlier load on the same cluster cannot hide a lost write. */
  private readonly load = ++loadCount;
  /** Each key is written once, so its value never changes. */
  readonly values = new Map<string, string>();
  private readonly ownerByRange = new Map<number, WrittenNode>();
  private readonly done: Promise<void>[];
  private stopping = false;

  /** With 0 `replicas`, the primary's reply is enough: for changes that must lose nothing. */
  constructor(
    private readonly cluster: WrittenCluster,
    private readonly replicas = 1,
  ) {
    this.done = Array.from({ length: CLIENTS }, (_, index) => this.write(index));
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.done);
  }

  /** Adds many keys at once. The cluster must be up. */
  async fill(count: number): Promise<void> {
    const values = new Map<string, string>();
    for (let number = 0; number < count; number++)
      values.set(`filler:${number}`, `${this.load}:${number}`);
    for (const [owner, keys] of await this.byOwner(values.keys())) {
      const client = await connect(owner);
      for (let at = 0; at < keys.length; at += BATCH) {
        const batch = keys.slice(at, at + BATCH);
        await client.pipeline(batch.map((key) => ["SET", key, values.get(key)!]));
      }
      expect(await client.call("WAIT", 1, 10_000)).toBeGreaterThan(0);
      client.close();
    }
    for (const [key, value] of values) this.values.set(key, value);
  }

  private async write(index: number): Promise<void> {
    const connections = new Connections();
    let turn = index;
    for (let number = 0; !this.stopping; number++) {
      const key = `write:${index}:${number}`;
      const value = `${this.load}:${number}`;
      const range = Math.floor(hashSlot(key) / SLOTS_PER_RANGE);
      const { members } = this.cluster;
      const commands = [
        ["SET", key, value],
        ["WAIT", this.replicas, CONFIRM_WITHIN_MS],
      ];
      const known = number % ANY_NODE_ONE_IN === 0 ? undefined : this.ownerByRange.get(range);
      const first = known ?? members[turn++ % members.length]!;
      let replies = await connections.pipeline(first, commands);
      const owner = this.noteOwner(range, replies?.[0]);
      if (owner !== undefined) replies = await connections.pipeline(owner, commands);
      if (replies?.[0] === "OK" && Number(replies[1]) >= this.replicas) this.values.set(key, value);
      await pace(this.replicas > 0 ? CONFIRMED_PAUSE_MS : PAUSE_MS);
    }
    connections.close();
  }

  /** Returns the node that a redirection leads to. */
  private noteOwner(range: number, reply: unknown): WrittenNode | undefined {
    if (reply === "OK") return undefined;
    const address = reply instanceof ReplyError && /^MOVED \d+ (.*)$/.exec(reply.message)?.[1];
    const owner = this.cluster.members.find((member) => member.address === address);
    if (owner === undefined) this.ownerByRange.delete(range);
    else this.ownerByRange.set(range, owner);
    return owner;
  }

  /** Reads every key from its owner. The cluster must be up. `what` is shown when a write is lost. */
  async expectKept(what: string): Promise<void> {
    const lost: string[] = [];
    for (const [owner, keys] of await this.byOwner(this.values.keys())) {
      const client = await connect(owner);
      for (let at = 0; at < keys.length; at += BATCH) {
        const batch = keys.slice(at, at + BATCH);
        const found = await client.pipeline(batch.map((key) => ["GET", key]));
        for (const [index, key] of batch.entries()) {
          if (found[index] === this.values.get(key)) continue;
          lost.push(`${key} at ${owner.port}: ${found[index]}`);
        }
      }
      client.close();
    }
    if (lost.length > 0)
      for (const log of new Set(this.cluster.members.map(({ history }) => history)))
        console.log(log);
    expect(lost, `${what}: confirmed writes are lost`).toEqual([]);
  }

  private async byOwner(keys: Iterable<string>): Promise<Map<WrittenNode, string[]>> {
    const owners = await ownersSeenBy(this.cluster);
    return Map.groupBy(keys, (key) => owners(hashSlot(key)));
  }
}

async function ownersSeenBy(cluster: WrittenCluster): Promise<(slot: number) => WrittenNode> {
  const nodes = await cluster.runningMembers[0]!.clusterNodes();
  const { members } = cluster;
  return (slot) => {
    const has = ({ first, last }: { first: number; last: number }): boolean =>
      slot >= first && slot <= last;
    const id = nodes.find(({ slots }) => slots.some(has))?.id;
    const owner = members.find((member) => member.id === id);
    if (owner === undefined) throw new Error(`nobody has slot ${slot}`);
    return owner;
  };
}

/** One connection to each node, which is opened again after any failure. */
export class Connections {
  private readonly clients = new Map<WrittenNode, RespClient>();

  /** Returns undefined if the node does not reply in time. */
  async pipeline(
    member: WrittenNode,
    commands: readonly (readonly (string | number)[])[],
  ): Promise<unknown[] | undefined> {
    let client = this.clients.get(member);
    try {
      if (client?.closed !== false) {
        const connecting = connect(member);
        client = await within(connecting, REPLY_WITHIN_MS, member.address).catch((reason) => {
          connecting.then((late) => late.close()).catch(() => undefined);
          throw reason;
        });
        this.clients.set(member, client);
      }
      return await within(client.pipeline(commands), REPLY_WITHIN_MS, member.address);
    } catch {
      client?.close();
      this.clients.delete(member);
      return undefined;
    }
  }

  close(): void {
    for (const client of this.clients.values()) client.close();
  }
}

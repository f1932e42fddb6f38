/**
 * Clients that append unique values to lists, and write keys that expire. Each node of a site has its own client, which
 * follows no redirection. So every node that takes itself for a primary gets writes, even one that is cut off.
 */

import { hashSlot } from "../clients/hash-slot.ts";
import { ownersOf, type TestSite } from "../site/site.ts";
import type { BoxNode, NodeState, TestBox } from "../site/site-box.ts";
import { type Connections, connect } from "./confirmed-writes.ts";
import { NodeLoops } from "./node-loops.ts";

/** Their slots are in the first, second and last third. They are also the hash tags of the keys that expire. */
const LISTS = ["b", "c", "a"];
const PAUSE_MS = 100;
const RECENT_MS = 700;
const LIFETIMES_MS = [10_000, 60_000, 86_400_000];
const VALUES_PER_EXPIRING_KEY = 5;
/** Boxes cannot compare their clocks exactly. */
const EXPIRY_ALLOWANCE_MS = 1000;

/** A confirmed write. Its times are those of `performance.now`. */
interface Write {
  readonly value: string;
  readonly node: BoxNode;
  readonly sentMs: number;
  readonly confirmedMs: number;
  /** That of the key which was written just before the value. So where the value is, the key has been. */
  readonly lifetimeMs?: number;
}

export interface Audit {
  /** The confirmed writes that are gone. */
  readonly lost: number;
  /** The time in which they were confirmed, for the worst list. */
  readonly lostMs: number;
  /** Keys that expire early, and values that are there twice. */
  readonly problems: readonly string[];
}

export class AppendingClients {
  /** The last error of each node, except for redirections. */
  readonly errors = new Map<BoxNode, string>();
  /** Its nodes get no writes. */
  isSpared = (_: TestBox): boolean => false;
  private readonly writes = new Map(LISTS.map((list) => [list, [] as Write[]]));
  private readonly lost = new Set<Write>();
  private readonly loops: NodeLoops;
  private readonly counts = new Map<BoxNode, number>();

  constructor(site: TestSite) {
    this.loops = new NodeLoops(site, PAUSE_MS, (node, connections) =>
      this.write(node, connections),
    );
  }

  stop(): Promise<void> {
    return this.loops.stop();
  }

  /** Returns true if all lists take writes now, and have taken some since that time. The `ignored` boxes do not count. */
  areServed(sinceMs: number, ignored: readonly TestBox[]): boolean {
    const recentMs = Math.max(sinceMs, performance.now() - RECENT_MS);
    const counts = ({ sentMs, confirmedMs, node }: Write): boolean =>
      sentMs > sinceMs && confirmedMs > recentMs && !ignored.includes(node.box);
    return [...this.writes.values()].every((writes) => writes.filter(counts).length >= 2);
  }

  /** Returns the longest time since `sinceMs` between two writes to a list, of those that no audit has missed. */
  outageMs(sinceMs: number): number {
    const gaps = [...this.writes.values()].flatMap((writes) => {
      const kept = writes.filter((write) => write.confirmedMs > sinceMs && !this.lost.has(write));
      return kept.map(
        ({ confirmedMs }, at) => confirmedMs - (kept[at - 1]?.confirmedMs ?? sinceMs),
      );
    });
    return Math.max(0, ...gaps);
  }

  /** Compares all confirmed writes with what the primaries have. Each loss is reported once. Throws if a primary changes. */
  async audit(states: readonly NodeState[]): Promise<Audit> {
    const audits = [];
    for (const list of LISTS) {
      const slot = hashSlot(list);
      const { node } = ownersOf(states).find(({ slots }) =>
        slots.some(({ first, last }) => slot >= first && slot <= last),
      )!;
      audits.push(await this.auditList(list, node));
    }
    const lost = audits.flatMap((each) => each.lost);
    for (const write of lost) this.lost.add(write);
    return {
      lost: lost.length,
      lostMs: Math.max(...audits.map(({ lostMs }) => lostMs)),
      problems: audits.flatMap(({ problems }) => problems),
    };
  }

  private async auditList(list: string, owner: BoxNode) {
    const writes = this.writes.get(list)!.filter((write) => !this.lost.has(write));
    const values = (await owner.must("LRANGE", list, 0, -1)) as string[];
    const found = new Set(values);
    const isKept = ({ value }: Write): boolean => found.has(value);
    const problems = await earlyExpiries(list, owner, writes.filter(isKept));
    if (found.size < values.length) problems.push(`the list ${list} has values twice`);
    let lostMs = 0;
    for (const ofNode of Map.groupBy(writes, ({ node }) => node).values()) {
      for (const [index, write] of ofNode.entries()) {
        if (isKept(write)) continue;
        const before = ofNode[index - 1];
        lostMs += before && !isKept(before) ? write.confirmedMs - before.confirmedMs : PAUSE_MS;
      }
    }
    return { lost: writes.filter((write) => !isKept(write)), lostMs, problems };
  }

  private async write(node: BoxNode, connections: Connections): Promise<void> {
    if (this.isSpared(node.box)) return;
    const number = this.counts.get(node) ?? 0;
    this.counts.set(node, number + 1);
    const value = `${node.box.name}:${node.port}:${number}`;
    const expires = number % VALUES_PER_EXPIRING_KEY === 0;
    const lifetimeMs = LIFETIMES_MS[number % LIFETIMES_MS.length]!;
    const commands = LISTS.flatMap((list) => [
      expires ? ["SET", keyOf(list, value), 1, "PX", lifetimeMs] : ["PING"],
      ["RPUSH", list, value],
    ]);
    const sentMs = performance.now();
    const replies = (await connections.pipeline(node, commands)) ?? [];
    const write = { value, node, sentMs, confirmedMs: performance.now() };
    for (const [index, list] of LISTS.entries()) {
      const [set, pushed] = replies.slice(2 * index);
      if (typeof pushed === "number")
        this.writes.get(list)!.push({ ...write, ...(set === "OK" && { lifetimeMs }) });
      else if (pushed instanceof Error && !pushed.message.startsWith("MOVED"))
        this.errors.set(node, pushed.message);
    }
  }
}

function keyOf(list: string, value: string): string {
  return `{${list}}${value}`;
}

/** Finds the keys that are gone before their time, or will be. */
async function earlyExpiries(
  list: string,
  owner: BoxNode,
  writes: readonly Write[],
): Promise<string[]> {
  const dueMs = ({ sentMs, lifetimeMs = 0 }: Write): number => sentMs + lifetimeMs;
  const living = writes.filter((write) => dueMs(write) > performance.now());
  const client = await connect(owner);
  const replies = await client
    .pipeline(living.map(({ value }) => ["PTTL", keyOf(list, value)]))
    .finally(() => client.close());
  const nowMs = performance.now();
  return living.flatMap((write, index) => {
    const leftMs = replies[index];
    if (typeof leftMs !== "number") throw leftMs;
    const earlyMs = Math.round(dueMs(write) - nowMs - leftMs);
    if (earlyMs <= EXPIRY_ALLOWANCE_MS) return [];
    const key = keyOf(list, write.value);
    return [`${key} ${leftMs < 0 ? "has expired" : "will expire"} ${earlyMs} ms early`];
  });
}

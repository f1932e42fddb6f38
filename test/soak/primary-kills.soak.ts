/**
 * Kills the primary's process under load, in sites with default timeouts. No write that got an OK may be lost, although
 * no client sends WAIT, and although replicas are often behind at that moment. It needs root.
 *
 *   SOAK_ROUNDS   kills in all, default 200
 *   SOAK_ONLY     a regular expression that selects among "one shard", "three shards" and "durable"
 *   SOAK_LOGS     a folder for the logs of each site
 */
import { describe } from "bun:test";
import { Prng } from "../../src/base/prng.ts";
import { median, table } from "../bench/report.ts";
import { type Hindrance, testWithNetwork } from "../support/faults/network.ts";
import { soakSeed as seed } from "../support/run/seed.ts";
import { elapse, randomMoment } from "../support/run/time.ts";
import {
  createDefaultSite,
  ownsKey,
  plainPortOf,
  type SiteMode,
  SiteRecord,
  soakModes,
  tagOf,
  UNTIL_REST_MS,
} from "../support/site/default-sites.ts";
import { ownersOf, replicasOf, type TestSite } from "../support/site/site.ts";
import type { BoxNode, NodeState } from "../support/site/site-box.ts";
import { SteadyWriter, setLine } from "../support/workloads/steady-writer.ts";

const kills = Number(process.env["SOAK_ROUNDS"] ?? 200);

/**
 * A box doubles the delay before each further restart. After a third kill, the node would be away for about the node
 * timeout, and a failover after that timeout may lose writes in the usual mode. So a new site is founded instead.
 */
const KILLS_PER_NODE_MAX = 2;
const AUDIT_BATCH = 500;

const SINGLE = { pipeline: 1, bytes: 30, gapMs: 10 };
const PIPELINED = { pipeline: 40, bytes: 100, gapMs: 50 };
const LARGE = { pipeline: 1, bytes: 200_000, gapMs: 250 };

/** These hinder only the primary's own port, so the boxes and the cluster bus still work and an election is possible. */
const REPLICATION: Record<string, Hindrance | undefined> = {
  free: undefined,
  slowed: { kilobitsPerSecond: 500 },
  stalled: { losesOneIn: 1 },
};

/** The rounds take these in turn, so that a short run has them all. */
const CONDITIONS = ["free", "slowed", "free", "stalled"];

interface Outcome {
  readonly condition: string;
  readonly end: "election" | "restart";
  /** How many replicas were seen to lack writes just before the kill. Only hindered ones are asked. */
  readonly behindCount: number;
  /** On the plain port of another box. It includes the time for which the hindrance has blocked that port. */
  readonly pauseMs: number;
  readonly writeCount: number;
}

/** Writers on the primary's own port and on all plain ports. Each key is written once. */
class Load {
  readonly writers: SteadyWriter[] = [];
  /** Sends single writes to the plain port of another box. */
  readonly probe: SteadyWriter;
  readonly confirmed: { key: string; bytes: number; address: string; atMs: number }[] = [];
  private sentCount = 0;

  constructor(
    site: TestSite,
    primary: BoxNode,
    private readonly prefix: string,
  ) {
    const [first, second] = site.boxes.filter((box) => box !== primary.box).map(plainPortOf);
    this.probe = this.add(first, SINGLE);
    this.add(plainPortOf(primary.box), SINGLE);
    for (const shape of [PIPELINED, LARGE]) this.add(second, shape);
    for (const shape of [SINGLE, PIPELINED, LARGE]) this.add(primary, shape);
  }

  /** Lets the writers of small values run at full speed while the action lasts. */
  async burst(action: () => Promise<void>): Promise<void> {
    const gaps = new Map(this.writers.map((writer) => [writer, writer.gapMs]));
    for (const writer of this.writers) if (writer.gapMs < LARGE.gapMs) writer.gapMs = 0;
    await action();
    for (const [writer, gapMs] of gaps) writer.gapMs = gapMs;
  }

  /** Returns a line for each confirmed write that this node lacks. */
  async lostAt(node: BoxNode): Promise<string[]> {
    const lost: string[] = [];
    for (let at = 0; at < this.confirmed.length; at += AUDIT_BATCH) {
      const batch = this.confirmed.slice(at, at + AUDIT_BATCH);
      const values = await node.mustAll(
        batch.map(({ key }) => ["GET", key]),
        30_000,
      );
      for (const [index, { key, bytes, address, atMs }] of batch.entries()) {
        if (values[index] !== key.padEnd(bytes, key))
          lost.push(`${key}, confirmed by ${address} at ${new Date(atMs).toISOString()}`);
      }
    }
    return lost;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.writers.map((writer) => writer[Symbol.asyncDispose]()));
  }

  private add(node: BoxNode, { pipeline, bytes, gapMs }: typeof SINGLE): SteadyWriter {
    const { address } = node;
    const entry = (): [string, string] => {
      const key = `${this.prefix}:${this.sentCount++}`;
      return [key, key.padEnd(bytes, key)];
    };
    const line = setLine(node, {
      next: () => Array.from({ length: pipeline }, entry),
      onConfirmed: (key) => this.confirmed.push({ key, bytes, address, atMs: Date.now() }),
    });
    const writer = new SteadyWriter(line, gapMs);
    this.writers.push(writer);
    return writer;
  }
}

async function countBehind(primary: BoxNode, replicas: readonly NodeState[]): Promise<number> {
  const offset = (await primary.poll())?.offset ?? 0;
  const states = await Promise.all(replicas.map(({ node }) => node.poll()));
  return states.filter((state) => state !== undefined && state.offset < offset).length;
}

async function killOnce(
  site: TestSite,
  record: SiteRecord,
  primary: NodeState,
  random: Prng,
  round: number,
): Promise<Outcome> {
  const { node } = primary;
  const pid = await node.pid();
  const prefix = tagOf(primary) + random.hex(8);
  const ownerIn = (states: NodeState[]) => states.find((state) => ownsKey(state, prefix))!;
  const indexOf = (state: NodeState) => site.boxes.indexOf(state.node.box);
  const replicas = replicasOf(await site.poll(), primary);
  const hindered = random.chance(0.5) ? replicas : [random.pick(replicas)];
  const replication = CONDITIONS[round % CONDITIONS.length];
  const hindrance = REPLICATION[replication];
  const condition = hindrance ? `${hindered.length} of ${replicas.length} ${replication}` : "free";

  await using load = new Load(site, node, prefix);
  await load.probe.untilConfirmed();
  if (random.chance(0.1)) await elapse(UNTIL_REST_MS);
  await randomMoment(random, 1000);
  let behindCount = 0;
  if (hindrance !== undefined) {
    site.network!.hinder(indexOf(primary), hindered.map(indexOf), hindrance, node.port);
    await randomMoment(random, random.pick([30, 800]));
    behindCount = await countBehind(node, hindered);
  }
  if (random.chance(0.5)) await load.burst(() => randomMoment(random, 100));
  load.probe.longestPauseMs = 0;
  process.kill(pid, "SIGKILL");
  record.note(`kill of ${node.box.name}:${node.port}; replication: ${condition}; keys: ${prefix}`);
  if (hindrance !== undefined) {
    await randomMoment(random, 1000);
    site.network!.heal();
  }

  // The writers continue until the node is back, because it might confirm writes in its old role.
  await site.untilServed();
  await load.probe.untilConfirmed();
  const { epoch } = ownerIn(await site.untilServed());
  await site.untilHealthy();
  await load[Symbol.asyncDispose]();
  const owner = ownerIn(await site.untilHealthy()).node;
  const end = epoch === primary.epoch ? "restart" : "election";
  const lost = await load.lostAt(owner);
  if (lost.length > 0) {
    const summary = `${lost.length} writes are lost after the ${end} (replication: ${condition})`;
    throw new Error([summary, ...lost.slice(0, 5), site.history].join("\n"));
  }
  await owner.must("FLUSHALL");
  const pauseMs = Math.round(load.probe.longestPauseMs);
  return { condition, end, behindCount, pauseMs, writeCount: load.confirmed.length };
}

/** Founds a site, and adds outcomes until there are `count` of them, or no primary may be killed again. */
async function useSite(mode: SiteMode, outcomes: Outcome[], count: number, random: Prng) {
  await using site = await createDefaultSite(mode);
  const name = `kills, ${mode}, from ${outcomes.length + 1}`;
  using record = new SiteRecord(site, process.env["SOAK_LOGS"], name);
  await site.found();
  const killed: BoxNode[] = [];
  const mayDie = ({ node }: NodeState): boolean =>
    killed.filter((each) => each === node).length < KILLS_PER_NODE_MAX;
  while (outcomes.length < count) {
    const candidates = ownersOf(await site.untilHealthy()).filter(mayDie);
    if (candidates.length === 0) break;
    const primary = random.pick(candidates);
    killed.push(primary.node);
    const outcome = await killOnce(site, record, primary, random, outcomes.length);
    outcomes.push(outcome);
    console.log(`${mode}, kill ${outcomes.length}: ${JSON.stringify(outcome)}`);
  }
}

function summaryOf(mode: SiteMode, outcomes: readonly Outcome[]): string {
  const groups = [
    ...Map.groupBy(outcomes, ({ end }) => `${end}, in all`),
    ...Map.groupBy(outcomes, ({ end, condition }) => `${end}, replication ${condition}`),
  ];
  const rows = groups.map(([name, group]) => {
    const pauses = group.map(({ pauseMs }) => pauseMs);
    const behind = group.filter(({ behindCount }) => behindCount > 0).length;
    const writes = group.reduce((sum, { writeCount }) => sum + writeCount, 0);
    return [name, group.length, behind, writes, median(pauses), Math.max(...pauses)].map(String);
  });
  const head = [mode, "kills", "with a replica behind", "writes kept", "median ms", "longest ms"];
  return table([head, ...rows.sort()]);
}

describe.concurrent(`kills of the primary, seed ${seed}`, () => {
  const modes = soakModes();
  for (const [index, mode] of modes.entries()) {
    const count = Math.ceil((kills - index) / modes.length);
    const run = async (): Promise<void> => {
      const random = new Prng(seed + index);
      const outcomes: Outcome[] = [];
      while (outcomes.length < count) await useSite(mode, outcomes, count, random);
      console.log(summaryOf(mode, outcomes));
    };
    testWithNetwork(`${mode}: ${count} kills lose no confirmed write`, run, (count + 3) * 120_000);
  }
});

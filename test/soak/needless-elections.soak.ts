/**
 * Sites with default timeouts must hold no election while 5 % of the packets between their boxes are lost, the
 * processors are busy, and commands block primaries and replicas for 3 s. It needs root.
 *
 *   SOAK_MINUTES   the length, default 30
 *   SOAK_BUSY      the number of busy processes, by default one for each core; 0 on a machine that is busy anyway
 *   SOAK_ONLY      a regular expression that selects among "one shard", "three shards" and "durable"
 *   SOAK_LOGS      a folder for the logs of each site
 */
import { afterAll, beforeAll, describe, expect } from "bun:test";
import { availableParallelism } from "node:os";
import { occupyCores } from "../../build/runner/busy-cores.ts";
import { Prng } from "../../src/base/prng.ts";
import { testWithNetwork } from "../support/faults/network.ts";
import { soakSeed as seed } from "../support/run/seed.ts";
import { elapse, expectAtLeast, randomMoment } from "../support/run/time.ts";
import {
  createDefaultSite,
  logOf,
  plainPortOf,
  type SiteMode,
  SiteRecord,
  soakModes,
  tagOf,
  UNTIL_REST_MS,
} from "../support/site/default-sites.ts";
import { ownersOf, type TestSite } from "../support/site/site.ts";
import type { NodeState } from "../support/site/site-box.ts";
import { FULL_PATIENCE_MS, SteadyWriter, setLine } from "../support/workloads/steady-writer.ts";

const lengthMs = 60_000 * Number(process.env["SOAK_MINUTES"] ?? 30);
const busyCount = Number(process.env["SOAK_BUSY"] ?? availableParallelism());

const LOSS = 0.05;
const BLOCK_MS = 3000;
/** Commands that follow each other directly would block a node for longer than the node timeout. */
const GAP_MS = 2000;
/** TIME stands still in a script, and `os.clock` runs slowly on a busy processor. */
const SPIN = `local function now() return redis.call('INFO', 'server'):match('server_time_usec:(%d+)') / 1000 end
  local start = now()
  while now() - start < ${BLOCK_MS} do for step = 1, 10000 do end end`;
const LONG_COMMANDS = [
  ["DEBUG", "SLEEP", BLOCK_MS / 1000],
  ["EVAL_RO", SPIN, 0],
];

/** A candidate raises the epoch before it asks for votes, so this also shows elections that nobody has won. */
async function epochOf(site: TestSite): Promise<number> {
  const epochs = site.members.map(async (node) => {
    const [info] = await node.mustAll([["CLUSTER", "INFO"]], FULL_PATIENCE_MS);
    return Number(/cluster_current_epoch:(\d+)/.exec(String(info))![1]);
  });
  return Math.max(...(await Promise.all(epochs)));
}

function electionLines(site: TestSite): string[] {
  return site.members.flatMap((node) => logOf(node).match(/.*failover election.*/gi) ?? []);
}

async function run(mode: SiteMode, random: Prng): Promise<void> {
  await using site = await createDefaultSite(mode, "--", "--enable-debug-command", "yes");
  using record = new SiteRecord(site, process.env["SOAK_LOGS"], `elections, ${mode}`);
  await site.found();
  const states = await site.untilHealthy();
  const primaries = ownersOf(states);
  const replicas = states.filter((state) => !primaries.includes(state));
  const epoch = await epochOf(site);
  const countPackets = site.network!.loseAtRandom(LOSS);
  const counts = { quietStretches: 0, longCommands: 0, longestPauseMs: 0 };

  const block = async ({ node }: NodeState): Promise<void> => {
    const command = random.pick(LONG_COMMANDS);
    record.note(`${command[0]} on ${node.box.name}:${node.port}`);
    await expectAtLeast(0.99 * BLOCK_MS, () => node.mustAll([command], FULL_PATIENCE_MS));
    record.note(`${node.box.name}:${node.port} has replied`);
    counts.longCommands++;
  };
  const blockSome = async (): Promise<void> => {
    const primary = random.pick(primaries);
    const replica = random.pick(replicas);
    await Promise.all(
      random.pick([[primary], [primary], [replica], [primary, replica]]).map(block),
    );
    await elapse(GAP_MS);
    await randomMoment(random, GAP_MS);
  };
  const quietStretch = async (): Promise<void> => {
    record.note("the clients are quiet");
    await elapse(UNTIL_REST_MS);
    await randomMoment(random, UNTIL_REST_MS);
    await blockSome();
    counts.quietStretches++;
  };
  const busyStretch = async (): Promise<void> => {
    record.note("the clients write");
    await using stack = new AsyncDisposableStack();
    const writers = site.boxes.map((box) => {
      const key = tagOf(random.pick(primaries));
      const line = setLine(plainPortOf(box), { next: () => [[key, "value"]] });
      return stack.use(new SteadyWriter(line, 50));
    });
    for (let round = 0; round < 3; round++) await blockSome();
    for (const writer of writers) {
      await writer.untilConfirmed();
      counts.longestPauseMs = Math.max(counts.longestPauseMs, Math.round(writer.longestPauseMs));
    }
  };

  const endMs = performance.now() + lengthMs;
  for (let stretch = 0; performance.now() < endMs; stretch++) {
    await (stretch % 2 === 0 ? quietStretch() : busyStretch());
    if ((await epochOf(site)) !== epoch)
      throw new Error(["There was an election.", ...electionLines(site), site.history].join("\n"));
  }
  const { lost, delivered } = countPackets();
  const sent = lost + delivered;
  console.log(`${mode}: no election; ${lost} of ${sent} packets lost; ${JSON.stringify(counts)}`);
  expect(lost / sent).toBeWithin(LOSS / 2, LOSS * 2);
}

describe.concurrent(`no needless election, seed ${seed}`, () => {
  let busy: AsyncDisposable;
  beforeAll(() => {
    busy = occupyCores(busyCount);
  });
  afterAll(() => busy[Symbol.asyncDispose]());
  for (const [index, mode] of soakModes().entries())
    testWithNetwork(mode, () => run(mode, new Prng(seed + index)), lengthMs + 600_000);
});

/** A site of boxes with the default settings: its founding, a fourth box, a box that returns, and the cost of a box. */

import { Prng } from "../../../src/base/prng.ts";
import { countOf } from "../../../src/keeper/ranges.ts";
import { underLoad, withReplicasWatched } from "../../servers/site/scenarios.ts";
import { elapse } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import type { NodeState } from "../../support/site/site-box.ts";
import { besideRelease } from "../beside-release.ts";
import { FLOORS, type Note } from "../comparison.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, verdict } from "../report.ts";
import { cpuMsOf, ownBytesOf } from "../server.ts";
import { checksTable } from "./checks.ts";
import { fillKeys } from "./fill.ts";
import { foundingTable } from "./founding.ts";
import { restartsTable } from "./restarts.ts";

interface Plan {
  readonly rounds: number;
  readonly scale: number;
  /** Matches "founding", "founding, kill", "fourth", "return", "restarts, durable", "restarts, usual", the same two for "consumers", "checks" and "idle". */
  readonly only: RegExp;
  readonly boxes: { readonly gapMsMax: number; readonly megabytes: number };
}

/** Files and synchronizations cannot compress it. */
const VALUE = Buffer.from(new Prng(1).hex(1500), "hex").toString("base64");
const JOIN_MS_MAX = 60_000;
const RETURN_MS_MAX = 30_000;
const IDLE_MS = 60_000;
const IDLE_PERCENT_MAX = 2;
const OWN_MEGABYTES_MAX = 50;

const seconds = (milliseconds: number): string => (milliseconds / 1000).toFixed(1);

async function timed(action: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await action();
  return performance.now() - startedMs;
}

function fill(site: TestSite, megabytes: number, value = VALUE): Promise<void> {
  return fillKeys(site, Math.ceil((megabytes * 2 ** 20) / value.length), value);
}

async function countKeys(site: TestSite): Promise<number> {
  const counts = ownersOf(await site.poll()).map(({ node }) => node.must("DBSIZE"));
  return (await Promise.all(counts)).reduce<number>((sum, count) => sum + Number(count), 0);
}

const sharesOf = (states: readonly NodeState[]): number[] =>
  ownersOf(states).map(({ slots }) => countOf(slots));

/** Throws if a write is lost, or a shard has no synchronized replica. */
async function fourthBoxTable(megabytes: number, note: Note): Promise<string> {
  await using site = await TestSite.create({ boxes: 4, nodeTimeoutMs: "default", waitMs: 600_000 });
  await site.found();
  await fill(site, megabytes);
  const filled = await countKeys(site);
  const rows = [["", "seconds", "slots", "bar"]];
  const row = async (name: string, milliseconds: number, bar = ""): Promise<void> => {
    rows.push([name, seconds(milliseconds), sharesOf(await site.poll()).join(" "), bar]);
  };
  const writes = await underLoad(site, 0, () =>
    withReplicasWatched(site, async () => {
      site.box(3).start();
      const sharedMs = await timed(() =>
        site.until((states) =>
          sharesOf(states).every((share) => Math.abs(share / 4096 - 1) <= 0.02)
            ? undefined
            : "other shares",
        ),
      );
      await row("each primary has its share", sharedMs, verdict(sharedMs <= JOIN_MS_MAX, "<= 60"));
      await row("nothing is left to do", sharedMs + (await timed(() => site.untilHealthy())));
      const leftMs = await timed(() => site.box(3).must("leave"));
      note("a fourth box: ms until it has its share", sharedMs, FLOORS.waitMs);
      note("a fourth box: ms until it has left", leftMs, FLOORS.waitMs);
      await row("atoll leave returns", leftMs);
      await row("nothing is left to do", leftMs + (await timed(() => site.untilHealthy())));
    }),
  );
  const missing = filled + writes - (await countKeys(site));
  if (missing > 0) throw new Error(`${missing} keys are lost`);
  const result = `None of ${writes} acknowledged writes was lost, and each shard always had a synchronized replica.`;
  return `${table(rows)}\n${result}`;
}

async function returnTable(note: Note): Promise<string> {
  await using site = await TestSite.create({ nodeTimeoutMs: "default" });
  await site.found();
  const rows = [
    [
      "seconds",
      "from its loss until all slots are served",
      "from its start until each box has a primary",
      "bar",
    ],
  ];
  await underLoad(site, 1, async () => {
    for (const box of site.boxes) {
      await box.losePower();
      const servedMs = await timed(() => site.untilServed());
      box.start();
      const backMs = await timed(() => site.untilHealthy());
      note("a lost box: ms until all slots are served", servedMs, FLOORS.waitMs);
      note("a returning box: ms until healthy", backMs, FLOORS.waitMs);
      rows.push([
        box.name,
        seconds(servedMs),
        seconds(backMs),
        verdict(backMs <= RETURN_MS_MAX, "<= 30"),
      ]);
    }
  });
  return table(rows);
}

/** From the moment when the site is healthy. Each figure is the mean of the three boxes. */
async function idleTable(lengthMs: number, note: Note): Promise<string> {
  await using site = await TestSite.create({ nodeTimeoutMs: "default" });
  await site.found();
  const states = await site.poll();
  const pidsOf = (some: NodeState[]) => Promise.all(some.map(({ node }) => node.pid()));
  const parts = {
    "atoll up": site.boxes.map(({ pid }) => pid),
    "its primary": await pidsOf(ownersOf(states)),
    "its replica": await pidsOf(states.filter(({ primaryId }) => primaryId)),
  };
  const all = Object.values(parts).flat();
  const before = new Map(all.map((pid) => [pid, cpuMsOf(pid)]));
  await elapse(lengthMs);
  const rows = Object.entries({ ...parts, "the box": all }).map(([name, pids]) => {
    const mean = (of: (pid: number) => number) =>
      pids.reduce((sum, pid) => sum + of(pid), 0) / site.boxes.length;
    const percent = (100 * mean((pid) => cpuMsOf(pid) - before.get(pid)!)) / lengthMs;
    const megabytes = mean(ownBytesOf) / 2 ** 20;
    note(`idle, ${name}: % of a core`, percent, FLOORS.percentOfCore);
    note(`idle, ${name}: own MB`, megabytes, FLOORS.megabytes);
    const bar = (figure: number, most: number) =>
      pids === all ? verdict(figure <= most, `<= ${most}`) : "";
    return [
      name,
      ...[percent.toFixed(2), bar(percent, IDLE_PERCENT_MAX)],
      ...[megabytes.toFixed(1), bar(megabytes, OWN_MEGABYTES_MAX)],
    ];
  });
  return table([["", "% of a core", "bar", "own MB", "bar"], ...rows]);
}

export async function measureSite(
  { rounds, scale, only, boxes }: Plan,
  programs: Programs,
): Promise<void> {
  const { gapMsMax, megabytes } = boxes;
  const starts = `From the last start, ${rounds} runs with gaps of up to ${seconds(gapMsMax)} s`;
  const parts: [name: string, title: string, measure: (note: Note) => Promise<string>][] = [
    ["founding", starts, (note) => foundingTable(rounds, gapMsMax, false, note)],
    [
      "founding, kill",
      `${starts}, and kill -9 during the founding`,
      (note) => foundingTable(rounds, gapMsMax, true, note),
    ],
    [
      "fourth",
      `A fourth box comes and leaves, with ${megabytes} MB of values, under load`,
      (note) => fourthBoxTable(megabytes, note),
    ],
    ["return", "Each box loses power and returns, under load", returnTable],
    [
      "restarts, durable",
      `Nodes of a durable site return, with ${megabytes} MB of values`,
      () => restartsTable(["--durable"], (site) => fill(site, megabytes), false),
    ],
    [
      "restarts, usual",
      `Nodes of a usual site return, with ${megabytes} MB of values`,
      () => restartsTable([], (site) => fill(site, megabytes), false),
    ],
    [
      "consumers, durable",
      `Nodes of a durable site return under a load with consumer groups, with ${megabytes} MB of values`,
      () => restartsTable(["--durable"], (site) => fill(site, megabytes), true),
    ],
    [
      "consumers, usual",
      `Nodes of a usual site return under a load with consumer groups, with ${megabytes} MB of values`,
      () => restartsTable([], (site) => fill(site, megabytes), true),
    ],
    [
      "checks",
      `The checks of a site, with ${megabytes} MB of values of 1 KB`,
      () => checksTable((site) => fill(site, megabytes)),
    ],
    [
      "checks, small keys",
      `The checks of a site, with ${megabytes} MB in small keys`,
      () => checksTable((site) => fill(site, megabytes / 2, VALUE.slice(0, 32))),
    ],
    [
      "idle",
      `An idle box, in its first ${seconds(IDLE_MS * scale)} s`,
      (note) => idleTable(IDLE_MS * scale, note),
    ],
  ];
  for (const [name, title, measure] of parts.filter(([name]) => only.test(name))) {
    progress(`site: ${name}`);
    const [text] = await besideRelease(programs, 1, (_, note) => measure(note));
    progress("");
    say(`\n${title}\n\n${text}`);
  }
}

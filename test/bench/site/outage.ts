/**
 * The length of an outage: the longest pause between two confirmed writes on a surviving box, when the primary's
 * process dies or its box loses power. Atoll and etcd both run with default settings, in network namespaces.
 *
 * Each round has a new site, because a site reacts more slowly to a failure that repeats.
 */

import { Prng } from "../../../src/base/prng.ts";
import { TestNetwork } from "../../support/faults/network.ts";
import { elapse, randomMoment } from "../../support/run/time.ts";
import {
  createDefaultSite,
  plainPortOf,
  type SiteMode,
  SiteRecord,
  tagOf,
  UNTIL_REST_MS,
} from "../../support/site/default-sites.ts";
import { ownersOf } from "../../support/site/site.ts";
import {
  FULL_PATIENCE_MS,
  SteadyWriter,
  setLine,
  type WriteLine,
} from "../../support/workloads/steady-writer.ts";
import { besideRelease } from "../beside-release.ts";
import { FLOORS } from "../comparison.ts";
import { putOverHttp, startMembers } from "../durable/etcd.ts";
import { type Programs, progress, say } from "../pair.ts";
import { median, table, verdict } from "../report.ts";
import { fillKeys } from "./fill.ts";

interface Plan {
  readonly rounds: number;
  readonly only: RegExp;
  readonly logs: string | undefined;
}

interface Row {
  readonly event: "crash" | "power cut";
  readonly subject: SiteMode | "etcd";
  /** Options for a site that is durable by default. The previous release has no such site, so it is not compared. */
  readonly shape?: "--shards 1" | "--shards 3" | "--witness";
  readonly keys?: number;
  readonly goalMs?: number;
}

const ROWS: readonly Row[] = [
  { event: "crash", subject: "one shard", goalMs: 1000 },
  { event: "crash", subject: "three shards", goalMs: 1000 },
  { event: "crash", subject: "durable", goalMs: 1000 },
  { event: "crash", subject: "durable", shape: "--shards 3" },
  { event: "crash", subject: "one shard", keys: 1_500_000, goalMs: 1000 },
  { event: "crash", subject: "etcd" },
  { event: "power cut", subject: "durable", goalMs: 3000 },
  { event: "power cut", subject: "durable", shape: "--shards 1", goalMs: 3000 },
  { event: "power cut", subject: "durable", shape: "--shards 3", goalMs: 3000 },
  { event: "power cut", subject: "durable", shape: "--witness", goalMs: 3000 },
  { event: "power cut", subject: "one shard", goalMs: 6000 },
  { event: "power cut", subject: "three shards", goalMs: 6000 },
  { event: "power cut", subject: "etcd" },
];

/** A second client gives up each write after this time, because etcd holds a write to a dead leader for seconds. */
const SHORT_PATIENCE_MS = 250;
/** The failure comes at a random moment within this time, which is at least the period of pings and heartbeats. */
const PHASE_MS = 3000;
/** Writes can pause a second time when the node returns, or when the node timeout ends. */
const WATCH_MS = 9000;

interface Pauses {
  readonly waitingMs: number;
  readonly retryingMs: number;
}

const random = new Prng(Date.now());
const seconds = (milliseconds: number): string => (milliseconds / 1000).toFixed(2);

async function pausesAround(
  strike: () => unknown,
  lineOf: (patienceMs: number) => WriteLine,
  settleMs: number,
): Promise<Pauses> {
  await using waiting = new SteadyWriter(lineOf(FULL_PATIENCE_MS));
  await using retrying = new SteadyWriter(lineOf(SHORT_PATIENCE_MS));
  const writers = [waiting, retrying];
  for (const writer of writers) await writer.untilConfirmed();
  await elapse(settleMs);
  await randomMoment(random, PHASE_MS);
  for (const writer of writers) writer.longestPauseMs = 0;
  await strike();
  await elapse(WATCH_MS);
  for (const writer of writers) await writer.untilConfirmed();
  return { waitingMs: waiting.longestPauseMs, retryingMs: retrying.longestPauseMs };
}

async function siteRound(mode: SiteMode, row: Row, name: string, plan: Plan): Promise<Pauses> {
  await using site = await createDefaultSite(mode);
  if (row.shape !== undefined) {
    for (const [at, box] of site.boxes.entries()) {
      const words = row.shape === "--witness" && at < 2 ? [] : row.shape.split(" ");
      box.args = [...box.args.filter((word) => word !== "--durable"), ...words];
    }
  }
  using record = new SiteRecord(site, plan.logs, name);
  await site.found();
  if (row.keys !== undefined) await fillKeys(site, row.keys, random.hex(32));
  const primary = random.pick(ownersOf(await site.untilHealthy()));
  const { box, port } = primary.node;
  const pid = await primary.node.pid();
  const key = tagOf(primary);
  const survivor = random.pick(
    site.boxes.filter((each) => each !== box && !each.args.includes("--witness")),
  );
  const strike = () => {
    record.note(`${row.event} of ${box.name}:${port}, with clients on ${survivor.name}`);
    return row.event === "crash" ? process.kill(pid, "SIGKILL") : box.losePower();
  };
  const lineOf = (patienceMs: number) =>
    setLine(plainPortOf(survivor), { next: () => [[key, "value"]], patienceMs });
  return await pausesAround(strike, lineOf, UNTIL_REST_MS);
}

async function etcdRound({ event }: Row): Promise<Pauses> {
  await using stack = new AsyncDisposableStack();
  const network = stack.adopt(TestNetwork.create(3), (each) => each.close());
  const { members, leader } = await startMembers(stack, network.places);
  const survivor = random.pick(members.filter((each) => each !== leader));
  const strike = () => {
    if (event === "power cut") network.plug(members.indexOf(leader), false);
    process.kill(leader.pid, "SIGKILL");
  };
  const lineOf = (patienceMs: number) => ({ write: () => putOverHttp(survivor, patienceMs) });
  return await pausesAround(strike, lineOf, 0);
}

function spreadOf(pausesMs: readonly number[]): string[] {
  const range = `${seconds(Math.min(...pausesMs))} to ${seconds(Math.max(...pausesMs))}`;
  return [seconds(median(pausesMs)), range];
}

export async function measureOutage(plan: Plan, programs: Programs): Promise<void> {
  const lines = [["seconds", "waiting: median", "range", "retrying: median", "range", "bar"]];
  for (const row of ROWS) {
    const { event, subject, shape, keys, goalMs } = row;
    const kind = shape === undefined ? subject : `default, ${shape}`;
    const name = `${event}, ${keys === undefined ? kind : `${keys / 1e6} million keys`}`;
    if (!plan.only.test(name) || (shape !== undefined && programs.release !== undefined)) continue;
    progress(`outage: ${name}`);
    let runs = 0;
    const rounds = await besideRelease(programs, plan.rounds, async (each, note) => {
      const title = `${name}, run ${++runs}${each === programs ? "" : " (release)"}`;
      const pauses =
        subject === "etcd" ? await etcdRound(row) : await siteRound(subject, row, title, plan);
      progress(
        `outage: ${title} took ${seconds(pauses.waitingMs)} and ${seconds(pauses.retryingMs)} s`,
      );
      if (subject !== "etcd") note(`${name}: pause in ms`, pauses.retryingMs, FLOORS.waitMs);
      return pauses;
    });
    const waits = rounds.map(({ waitingMs }) => waitingMs);
    const retries = rounds.map(({ retryingMs }) => retryingMs);
    const bar = goalMs ? verdict(Math.max(...waits) <= goalMs, `<= ${goalMs / 1000}`) : "";
    lines.push([name, ...spreadOf(waits), ...spreadOf(retries), bar]);
  }
  progress("");
  say(
    `\nThe longest pause between two confirmed writes on a surviving box, ${plan.rounds} times.\n`,
  );
  say(`One client waits for each reply, and one retries after ${SHORT_PATIENCE_MS} ms.\n\n`);
  say(table(lines));
}

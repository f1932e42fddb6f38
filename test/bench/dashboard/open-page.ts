/** What an open page costs the node that serves it. */
import { DashboardClient } from "../../support/dashboard/dashboard.ts";
import { elapse } from "../../support/run/time.ts";
import { fill, KEYSPACE, type Load, runLoad } from "../load.ts";
import { type Programs, progress } from "../pair.ts";
import { table, verdict } from "../report.ts";
import type { BenchFleet, View } from "./fleet.ts";
import { Recording, record } from "./recording.ts";

const LOSS_PERCENT_MAX = 2;
/** Short, because the speed of a shared machine changes within seconds. */
const SLICE_MS = 500;
/** The nodes compile and collect garbage after the recording. That must not count as the cost of a closed page. */
const SETTLE_MS = 10_000;
/** Its tag has slot 3300, which the first of three primaries serves. */
const PREFIX = "{b}:";

const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

export async function openPageTable(
  fleet: BenchFleet,
  views: readonly View[],
  lengthMs: number,
  { benchmark }: Programs,
): Promise<string> {
  await fill(fleet.servers[0], KEYSPACE, { size: 1000, make: taggedKeys });
  progress("recording the calls of the views");
  const closed = () => new Recording(new DashboardClient(fleet.httpPorts[0]), [], lengthMs);
  // The second closed page shows how much two equal measurements differ.
  const recordings = [closed(), closed(), ...(await record(fleet.httpPorts[0], views, lengthMs))];
  const names = ["closed", "closed again", ...views.map(({ name }) => name)];
  await elapse(SETTLE_MS);
  const shares: number[][] = [];
  for (const [at, recording] of recordings.entries()) {
    progress(`processor time: ${names[at]}`);
    shares.push(await sharesOfCore(fleet, recording, lengthMs));
    recording.rewind();
  }
  const times = await timesPerRequest(fleet, recordings, lengthMs, benchmark);
  const rows = recordings.map(({ calls }, at) => {
    // Means, because a median would hide the slices that have a call.
    const loss = (1 - mean(times[0]) / mean(times[at])) * 100;
    const error = standardError(times[at].map((time, turn) => time - times[0][turn]));
    const [own, others] = shares[at].map(
      (share, which) => share - Math.min(shares[0][which], shares[1][which]),
    );
    return [
      names[at],
      ((calls.length * 1000) / lengthMs).toFixed(1),
      (1 / mean(times[at]) / 1000).toFixed(0),
      ...(at === 0
        ? []
        : [loss, (2 * error * 100) / mean(times[0]), own, others].map((value) => value.toFixed(2))),
      ...(at < 2 ? [] : [verdict(own < LOSS_PERCENT_MAX, `< ${LOSS_PERCENT_MAX}`)]),
    ];
  });
  const header = [
    "page",
    "calls/s",
    "GET k/s",
    "loss %",
    "+- %",
    "node %",
    "5 others %",
    "bar of node %",
  ];
  return table([header, ...rows]);
}

/** Returns the processor time of the serving node and that of the others, in percent of one core, without any load. */
async function sharesOfCore(
  fleet: BenchFleet,
  recording: Recording,
  lengthMs: number,
): Promise<number[]> {
  const before = fleet.servers.map(({ cpuMs }) => cpuMs);
  const startMs = performance.now();
  await recording.during(elapse(lengthMs));
  const percent = 100 / (performance.now() - startMs);
  const [own, ...others] = fleet.servers.map(({ cpuMs }, at) => (cpuMs - before[at]) * percent);
  return [own, mean(others) * others.length];
}

/** Returns for each recording the seconds of a request in each slice. They take turns, in an order that changes. */
async function timesPerRequest(
  fleet: BenchFleet,
  recordings: readonly Recording[],
  lengthMs: number,
  benchmark: string,
): Promise<number[][]> {
  const warmUp: Load = {
    args: ["GET", `${PREFIX}__rand_int__`],
    pipeline: 16,
    requests: 2_000_000,
  };
  const { perSecond } = await runLoad(benchmark, fleet.servers[0], warmUp);
  const slice = { ...warmUp, requests: Math.round((perSecond * SLICE_MS) / 1000) };
  const times = recordings.map((): number[] => []);
  const turns = Math.ceil(lengthMs / SLICE_MS);
  for (let turn = 0; turn < turns; turn++) {
    progress(`throughput: turn ${turn + 1} of ${turns}`);
    const order = recordings.map((_, at) => (at + turn) % recordings.length);
    for (const at of turn % 2 === 0 ? order : order.reverse()) {
      const measured = await recordings[at].during(runLoad(benchmark, fleet.servers[0], slice));
      times[at].push(1 / measured.perSecond);
    }
  }
  return times;
}

function standardError(values: readonly number[]): number {
  const middle = mean(values);
  return Math.sqrt(mean(values.map((value) => (value - middle) ** 2)) / (values.length - 1));
}

function taggedKeys(first: number, size: number): Buffer {
  const digits = Array.from({ length: size }, (_, at) => String(first + at).padStart(12, "0"));
  return Buffer.from(digits.map((each) => `SET ${PREFIX}${each} val:${each}\r\n`).join(""));
}

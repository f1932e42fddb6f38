/** Founds many sites, and measures the time from the start of the last box. */

import { Prng } from "../../../src/base/prng.ts";
import { inAnyOrder, interruptFounding } from "../../servers/site/scenarios.ts";
import { testSeed } from "../../support/run/seed.ts";
import { elapse, randomMoment } from "../../support/run/time.ts";
import { TestSite } from "../../support/site/site.ts";
import { FLOORS, type Note } from "../comparison.ts";
import { percentile, table, verdict } from "../report.ts";

const SERVED_MS_MAX = 5000;
/** Sites wait side by side, but one at a time is founded, which takes about this long. */
const FOUNDING_MS = 5000;

interface Times {
  readonly servedMs: number;
  readonly healthyMs: number;
}

export async function foundingTable(
  runs: number,
  gapMsMax: number,
  kills: boolean,
  note: Note,
): Promise<string> {
  const found: Times[] = [];
  const numbers = Array(runs).keys();
  let lastTurn: Promise<unknown> = Promise.resolve();
  const work = async (worker: number): Promise<void> => {
    await elapse(worker * 500);
    for (const run of numbers) {
      const random = new Prng(testSeed + run);
      await using site = await TestSite.create({ nodeTimeoutMs: "default" });
      const boxes = inAnyOrder(site.boxes, random);
      const last = boxes.pop()!;
      for (const box of boxes) {
        box.start();
        await randomMoment(random, gapMsMax);
      }
      const turn = lastTurn.then(async () => {
        last.start();
        if (kills) await interruptFounding(site, random);
        found.push(await measure(site));
      });
      lastTurn = turn.catch(() => undefined);
      await turn;
    }
  };
  const workers = Math.ceil(gapMsMax / FOUNDING_MS);
  const results = await Promise.allSettled(
    Array.from({ length: workers }, (_, worker) => work(worker)),
  );
  for (const result of results) if (result.status === "rejected") throw result.reason;

  const row = (name: string, times: readonly number[], bar: string): string[] => [
    name,
    ...[Math.min(...times), percentile(times, 50), Math.max(...times)].map((each) =>
      each.toFixed(0),
    ),
    bar,
  ];
  const served = found.map(({ servedMs }) => servedMs);
  note(`founding${kills ? ", kill" : ""}: ms until served`, percentile(served, 50), FLOORS.waitMs);
  const inTime = served.filter((each) => each <= SERVED_MS_MAX).length;
  return table([
    ["milliseconds", "least", "median", "most", "bar"],
    row(
      "all slots are served",
      served,
      verdict(inTime === runs, `${inTime} of ${runs} <= ${SERVED_MS_MAX}`),
    ),
    row(
      "all replicas are there",
      found.map(({ healthyMs }) => healthyMs),
      "",
    ),
  ]);
}

async function measure(site: TestSite): Promise<Times> {
  const startedMs = performance.now();
  await site.untilServed();
  const servedMs = performance.now() - startedMs;
  await site.untilHealthy();
  return { servedMs, healthyMs: performance.now() - startedMs };
}

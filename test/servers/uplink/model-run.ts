/**
 * Runs the uplink's model: `model-run.ts FIRST_SEED [COUNT [PLANTED_BUG]]`. It prints a line for each seed, and a
 * summary. Without a count, it also prints everything that happened.
 */
import "../persistence/simulated-files.ts";

// Imported only now, so that the servers get the functions of the simulated disk.
const { Model } = await import("./model.ts");
const { planted } = await import("./planted.ts");
const { TrafficGarbage } = await import("../../../src/io/process/garbage-collection.ts");

// These collections are paced for real time, and would take most of a run.
TrafficGarbage.prototype.add = () => undefined;

const [first = "1", count, bug] = process.argv.slice(2);
if (bug !== undefined) planted[bug]();
const totals = {
  passed: 0,
  failed: 0,
  faults: 0,
  items: 0,
  lost: 0,
  "beyond a limit": 0,
  "ok rows": 0,
};
for (let at = 0; at < Number(count ?? 1); at++) {
  const seed = Number(first) + at;
  const model = new Model(seed);
  let failure: Error | undefined;
  try {
    model.run();
  } catch (error) {
    failure = error;
  }
  if (count === undefined) console.log(model.runtime.log.join("\n"));
  if (failure) console.log(`seed ${seed}: ${count ? failure.message : failure.stack}`);
  else console.log(`seed ${seed} passed`);
  totals[failure ? "failed" : "passed"]++;
  totals.faults += model.faultCount;
  totals.items += model.application.count;
  for (const { gaps, beyondLimit, okCount } of model.audits) {
    totals.lost += gaps.size;
    totals["beyond a limit"] += beyondLimit.size;
    totals["ok rows"] += okCount;
  }
}
console.log(
  Object.entries(totals)
    .map(([name, total]) => `${total} ${name}`)
    .join(", "),
);
process.exitCode = totals.failed > 0 ? 1 : 0;

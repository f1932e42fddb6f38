/** The schedules of `--recovery` reach every case of `judgeFiles`, and notice wrong rules. */

import { expect, spyOn, test } from "bun:test";
import * as savedLag from "../../../src/cluster/failover/saved-lag.ts";
import * as settled from "../../../src/cluster/membership/settled.ts";
import * as unanswered from "../../../src/cluster/membership/unanswered.ts";
import { caseNames, isRestore } from "../../../src/persistence/recovery.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { knownSeedsFirst } from "../scenario.ts";
import { CaseCounts, seedsForAllCases } from "./case-counts.ts";
import type { WrongRule } from "./node.ts";
import { runCrashAfterRewrite, runPrimaryFaults, runRecoverySeed } from "./schedules.ts";

/** A log is cut in the first seed. The next ones reach all cases. In the last, an old disk names a replaced primary. */
const knownSeeds = [46, 1, 2, 3, 5, 6, 7, 11, 12, 14, 114, 886];

test("a shard recovers in every case of judgeFiles", () => {
  const counts = new CaseCounts();
  const seedsMin = effort(0, orSoak(25, 114));
  for (const [done, seed] of knownSeedsFirst(knownSeeds, seedsForAllCases).entries()) {
    if (done >= seedsMin && counts.unreached.length === 0) break;
    const { error, cases = [] } = runRecoverySeed(seed);
    expect(error, `npm run simulate -- --recovery --seed ${seed}`).toBeUndefined();
    counts.addSeed(cases);
  }
  expect(counts.unreached).toEqual([]);
});

test("a long run fails if it has missed a case", () => {
  const [missed, ...reached] = caseNames;
  const counts = new CaseCounts();
  for (let seed = 1; seed < seedsForAllCases; seed++) counts.addSeed(reached);
  expect(counts.failsRun).toBe(false);
  counts.addSeed(reached);
  expect(counts.failsRun).toBe(true);
  expect(counts.report()).toContain(`Never reached: ${missed}.`);
  counts.addSeed([missed]);
  expect(counts.failsRun).toBe(false);
});

test("no two cases share a name", () => {
  expect(new Set(caseNames).size).toBe(caseNames.length);
});

const takesLossForRestore: WrongRule = (log, judge) => {
  const worth = judge(log);
  return worth.caseName === "end lost" ? { ...worth, kind: "restoredLog" } : worth;
};

const overlooksRestores: WrongRule = (log, judge) => {
  const worth = judge(log);
  return isRestore(worth.kind) ? { ...worth, kind: "recent" } : worth;
};

const ignoresChecksums: WrongRule = (log, judge) =>
  judge(typeof log === "object" ? { ...log, change: undefined } : log);

test.each([
  ["takes a cut log for a restore", takesLossForRestore, /which the undamaged nodes had/],
  ["overlooks restores", overlooksRestores, /the restore did not win/],
  ["ignores checksums", ignoresChecksums, /damaged value|executes write|was seen, and is lost/],
])("a rule that %s is caught", (_, wrongRule, complaint) => {
  let found = "";
  for (const seed of knownSeedsFirst(knownSeeds, seedsForAllCases)) {
    found = String(runRecoverySeed(seed, wrongRule).error);
    if (complaint.test(found)) break;
  }
  expect(found).toMatch(complaint);
});

test("a power failure right after a rewrite leaves files that know their offset", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { before, loaded } = runCrashAfterRewrite(seed);
    expect(before).toBeGreaterThan(0);
    expect(loaded, `seed ${seed}`).toBeGreaterThanOrEqual(before);
  }
});

/** Some seeds below reach their rare cases only with ten ticks a second, and without the pings of these functions. */
function keepUnsettled() {
  const mocks = new DisposableStack();
  mocks.use(spyOn(settled, "updateSettled").mockImplementation(() => undefined));
  mocks.use(spyOn(unanswered, "isLinkUntested").mockReturnValue(false));
  mocks.use(spyOn(savedLag, "reviewLag").mockReturnValue([]));
  mocks.use(spyOn(unanswered, "forgetAnswers").mockImplementation(() => undefined));
  return mocks;
}

test("a primary whose log is cut back to the state of a restore yields", () => {
  const faults = ["an RDB file is restored", "the incremental files are emptied"];
  const { error, simulation } = runPrimaryFaults(13, faults);
  expect(error).toBeUndefined();
  expect(simulation.transcript()).toMatch(
    /are emptied.*unchanged since a restore.*Waiting for a replica to take over/s,
  );
});

test("it also yields after another shutdown", () => {
  using _ticks = keepUnsettled();
  const { error, cases } = runRecoverySeed(6160);
  expect(error).toBeUndefined();
  expect(cases).toContain("unchanged since a restore");
});

test("a primary whose disk falls back to its time as a replica yields to restarted replicas", () => {
  using _ticks = keepUnsettled();
  const { error, simulation } = runRecoverySeed(2);
  expect(error).toBeUndefined();
  expect(simulation.transcript()).toContain("nodes.conf is old");
});

test("a restored log with an unverified end still wins after a crash", () => {
  using _ticks = keepUnsettled();
  const { error, cases } = runRecoverySeed(64);
  expect(error).toBeUndefined();
  expect(cases?.slice(0, 2)).toEqual(["log replaced", "unchanged since a restore"]);
});

test("a primary with an old disk still yields if it stops again before its hand-over", () => {
  using _ticks = keepUnsettled();
  const faults = ["the whole log is lost", "the whole disk falls back to an old state"];
  const { error, simulation } = runPrimaryFaults(3, faults);
  expect(error).toBeUndefined();
  expect(simulation.transcript()).toContain("nodes.conf is old");
  expect(simulation.nodes.filter(({ core }) => core.queries.config().wasSetBack)).toEqual([]);
});

test("a cut base of commands is noticed although no marker has its length", () => {
  using _ticks = keepUnsettled();
  const { error, cases } = runPrimaryFaults(39, ["the base file loses its end"]);
  expect(error).toBeUndefined();
  expect(cases).toContain("log fails its checks");
});

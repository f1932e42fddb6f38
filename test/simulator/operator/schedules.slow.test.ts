/** A few of the schedules of `npm run simulate -- --operator`. Without one of the safeguards, they must fail. */
import { expect, spyOn, test } from "bun:test";
import * as copies from "../../../src/cli/recover/copies.ts";
import * as outrank from "../../../src/cli/recover/outrank.ts";
import * as savedLag from "../../../src/cluster/failover/saved-lag.ts";
import * as admission from "../../../src/keeper/admission.ts";
import { orSoak } from "../../support/run/effort.ts";
import { knownSeedsFirst } from "../scenario.ts";
import { runOperatorSeed } from "./schedules.ts";

const timeoutMs = 1_800_000;

test(
  "the first seeds",
  async () => {
    for (let seed = 1; seed <= orSoak(6, 1000); seed++)
      expect((await runOperatorSeed(seed)).error, `seed ${seed}`).toBeUndefined();
  },
  timeoutMs,
);

const byOffset = (_, nodes) => {
  const [heir] = nodes.toSorted((left, right) => copies.offsetOf(right) - copies.offsetOf(left));
  return heir && { heir };
};

test.each([
  ["voters forget the lag", /unannounced loss/, 22, [savedLag, "isRecordedAsBehind", () => false]],
  [
    "empty boxes join at once",
    /without consent|does not lead/,
    5,
    [admission, "mayJoin", () => true],
  ],
  [
    "the survivor's own slots are not announced",
    /unannounced loss/,
    21,
    [outrank, "withOutranking", (_, steps) => steps],
  ],
  [
    "copies are ranked by their offsets",
    /older copy is promoted/,
    874,
    [copies, "successionOf", byOffset],
  ],
])(
  "a schedule fails if %s",
  async (_, breach, known, [module, name, replacement]) => {
    using _mock = spyOn(module, name).mockImplementation(replacement);
    let error = "";
    for (const seed of knownSeedsFirst([known], 3000)) {
      error = String((await runOperatorSeed(seed)).error);
      if (breach.test(error)) break;
    }
    expect(error).toMatch(breach);
  },
  timeoutMs,
);

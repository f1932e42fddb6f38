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

const oneShard = { hosts: 3, witnesses: 0, shape: { shards: 1 } };
const usual = {
  layout: oneShard,
  driftMs: 8000,
  isPrimaryOdd: true,
  lostCount: 2,
  attemptCount: 0,
  findsCards: false,
};

test.each([
  [
    "voters forget the lag",
    /unannounced loss/,
    [savedLag, "isRecordedAsBehind", () => false],
    {
      layout: { ...oneShard, hosts: 2, witnesses: 1 },
      drift: "slow link",
      isPrimaryOdd: false,
      lostCount: 1,
    },
  ],
  [
    "empty boxes join at once",
    /without consent|does not lead/,
    [admission, "mayJoin", () => true],
    {
      layout: { ...oneShard, shape: {} },
      drift: "nothing",
      driftMs: 0,
      attemptCount: 2,
      findsCards: true,
    },
  ],
  [
    "the survivor's own slots are not announced",
    /unannounced loss/,
    [outrank, "withOutranking", (_, steps) => steps],
    { drift: "off" },
  ],
  [
    "copies are ranked by their offsets",
    /older copy is promoted/,
    [copies, "successionOf", byOffset],
    { layout: { ...oneShard, witnesses: 1 }, drift: "cut off", driftMs: 4000 },
  ],
])(
  "a schedule fails if %s",
  async (_, breach, [module, name, replacement], choices) => {
    const script = { ...usual, ...choices };
    const findSeed = async () => {
      using _mock = spyOn(module, name).mockImplementation(replacement);
      for (const seed of knownSeedsFirst([5, 3], 60))
        if (breach.test(String((await runOperatorSeed(seed, script)).error))) return seed;
      throw new Error("no schedule has failed");
    };
    expect((await runOperatorSeed(await findSeed(), script)).error).toBeUndefined();
  },
  timeoutMs,
);

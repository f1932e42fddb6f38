/** A few of the schedules of `npm run simulate -- --operator`. Without one of the safeguards, they must fail. */

import { expect, spyOn, test } from "bun:test";
import * as copies from "../../../src/cli/recover/copies.ts";
import * as outrank from "../../../src/cli/recover/outrank.ts";
import * as savedLag from "../../../src/cluster/failover/saved-lag.ts";
import * as admission from "../../../src/keeper/admission.ts";
import { orSoak } from "../../support/run/effort.ts";
import { knownSeedsFirst } from "../scenario.ts";
import { runSmallSeed } from "../small/schedules.ts";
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

const threeShards = { hosts: 3, witnesses: 0, shape: { shards: 3 }, isDurable: true };

test.each([
  ["two of three boxes are lost", { lostCount: 2 }, "Raise Continue Continue Remove"],
  [
    "both copies of a shard are lost, but most voters remain",
    { layout: { ...threeShards, hosts: 5 }, lostCount: 2, drift: "nothing" },
    "Remove",
  ],
  [
    "the only member of a shard is lost after its replica was dropped",
    { lostCount: 1, drift: "off", driftMs: 5000, isPrimaryOdd: false },
    "Continue",
  ],
])(
  "a durable site of several shards recovers after %s",
  async (_, choices, steps) => {
    const script = { layout: threeShards, attemptCount: 0, findsCards: false, ...choices };
    const { error, simulation } = await runOperatorSeed(1, script);
    expect(error).toBeUndefined();
    expect(
      simulation
        .transcript()
        .match(/(?<=Now: )\w+/g)
        .join(" "),
    ).toBe(steps);
  },
  timeoutMs,
);

test(
  "a durable site of several shards carries on with its last box",
  async () => {
    const { error, simulation } = await runSmallSeed(15, undefined, true);
    expect(error).toBeUndefined();
    expect(simulation.transcript()).toMatch(/All writes to [\d,]+ slots.*votes alone/s);
  },
  timeoutMs,
);

test(
  "new nodes do not count the lost voters of the first shard once it is abandoned",
  async () => {
    const script = { layout: threeShards, attemptCount: 0, findsCards: false, lostCount: 2 };
    const { error, simulation } = await runOperatorSeed(2, script);
    expect(error).toBeUndefined();
    expect(simulation.transcript()).toContain("All keys in 5,461 slots (0–5460)");
  },
  timeoutMs,
);

/** A few of the schedules of `npm run simulate -- --failover`. Without a safeguard, its story must fail. */
import { expect, spyOn, test } from "bun:test";
import { deathRules } from "../../../src/cluster/failover/death.ts";
import * as unheardWinner from "../../../src/cluster/failover/unheard-winner.ts";
import { orSoak } from "../../support/run/effort.ts";
import { durable, oneShard, runFailoverSeed, threeShards } from "./schedules.ts";

const layouts = { oneShard, threeShards, durable };
const SEEDS_MAX = 20;

test.each([
  ["death", "oneShard", 0],
  ["death", "threeShards", 0],
  ["death", "durable", 0],
  ["death", "oneShard", 2],
  ["powerCut", "oneShard", 0],
  ["powerCut", "durable", 2],
  ["repeatedCuts", "durable", 0],
  ["shortCut", "oneShard", 0],
  ["partialSilence", "durable", 0],
])(
  "%s in the layout %s, with up to %d old boxes",
  (story, name, oldBoxCount) => {
    for (let seed = 1; seed <= orSoak(1, 50); seed++) {
      const { error } = runFailoverSeed(seed, { story, layout: layouts[name], oldBoxCount });
      expect(error, `seed ${seed}`).toBeUndefined();
    }
  },
  600_000,
);

test.each([
  ["deathWithLag", "hasAllWrites", deathRules, /writes are lost/],
  ["lateReport", "isAboutLastRun", deathRules, /needless election/],
  ["unheardWinner", "watchCandidates", unheardWinner, /lost/],
])(
  "%s fails without %s",
  (story, name, owner, breach) => {
    const layout = { ...oneShard, hosts: 2, witnesses: 1 };
    const run = (seed: number) => runFailoverSeed(seed, { story, layout, oldBoxCount: 0 }).error;
    const spy = spyOn(owner, name).mockReturnValue(true);
    let seed = 0;
    let error: unknown;
    while (error === undefined && seed < SEEDS_MAX) error = run(++seed);
    spy.mockRestore();
    expect(String(error)).toMatch(breach);
    expect(run(seed)).toBeUndefined();
  },
  120_000,
);

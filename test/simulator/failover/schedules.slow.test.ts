/** A few of the schedules of `npm run simulate -- --failover`. Without a safeguard, its story must fail. */
import { expect, spyOn, test } from "bun:test";
import { deathRules } from "../../../src/cluster/failover/death.ts";
import * as unheardWinner from "../../../src/cluster/failover/unheard-winner.ts";
import { orSoak } from "../../support/run/effort.ts";
import { durable, durableWitness, oneShard, runFailoverSeed, threeShards } from "./schedules.ts";

const layouts = { oneShard, threeShards, durable, durableWitness };
const SEEDS_MAX = 20;

test.each([
  ["death", "oneShard"],
  ["death", "threeShards"],
  ["death", "durable"],
  ["powerCut", "oneShard"],
  ["powerCut", "durable"],
  ["powerCut", "durableWitness"],
  ["death", "durableWitness"],
  ["repeatedCuts", "durable"],
  ["shortCut", "oneShard"],
  ["partialSilence", "durable"],
])(
  "%s in the layout %s",
  (story, name) => {
    for (let seed = 1; seed <= orSoak(1, 50); seed++) {
      const { error } = runFailoverSeed(seed, { story, layout: layouts[name] });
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
    const run = (seed: number) => runFailoverSeed(seed, { story, layout }).error;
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

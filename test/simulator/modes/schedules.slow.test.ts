/** A few of the schedules of `npm run simulate -- --modes`, and what a durable site does when one box fails. */
import { expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { runTermsSeed, siteShortcuts } from "../durable/terms.ts";
import { durableLayouts, runOperatorSeed } from "../operator/schedules.ts";
import { knownSeedsFirst, seeds } from "../scenario.ts";
import { switchOff } from "../site/faults.ts";
import { runSmallSeed } from "../small/schedules.ts";
import { Life, runModesSeed, shapes } from "./schedules.ts";

const timeoutMs = 1_800_000;
const losingSeeds = [14, 42, 61, 97];

test("no order of terms and voters loses a write", () => {
  const tried = [...losingSeeds, ...seeds(orSoak(200, 20_000))];
  expect(tried.filter((seed) => runTermsSeed(seed, {}, true).error)).toEqual([]);
});

test.each(Object.keys(siteShortcuts))("a shortcut loses a write: %s", (name) => {
  const errorOf = (seed) => String(runTermsSeed(seed, siteShortcuts[name], true).error);
  expect(knownSeedsFirst(losingSeeds, 5000).some((seed) => /is lost/.test(errorOf(seed)))).toBe(
    true,
  );
});

test(
  "a site of any shape loses no write while it is durable",
  () => {
    // In the last, the only member restarts with less data than a replica that is just joining.
    for (const seed of orSoak([2, 3, 6, 10, 13, 1140], seeds(1000)))
      expect(runModesSeed(seed).error, `seed ${seed}`).toBeUndefined();
  },
  timeoutMs,
);

test(
  "an operator recovers durable sites that are small, or have a witness",
  async () => {
    for (const seed of orSoak([6, 7, 11, 13], seeds(500)))
      expect((await runSmallSeed(seed, undefined, true)).error, `seed ${seed}`).toBeUndefined();
    // In the first, a box joins beside the lost one. In the second, the only member has lost its voters.
    for (const seed of [38, 43, ...orSoak([], seeds(500))]) {
      const layout = durableLayouts[seed % durableLayouts.length];
      expect((await runOperatorSeed(seed, { layout })).error, `seed ${seed}`).toBeUndefined();
    }
  },
  timeoutMs,
);

function found(layout): Life {
  const life = new Life(1, layout, true);
  life.world.network.delayMaxMs = 5;
  life.found();
  return life;
}

const coreOf = ({ nodes }) => nodes[0].core.durable.core;

test("the first of two boxes drops the second within 1.5 s, and counts it again when it returns", () => {
  const life = found(shapes.oneBox);
  const [first, second] = [life.primaryBox, life.join()];
  life.settle();
  expect(coreOf(first).memberIds).toHaveLength(2);
  switchOff(second);
  life.world.run(50);
  life.awaitWrite(1450);
  expect(coreOf(first).memberIds).toHaveLength(1);
  life.world.run(3000);
  expect(first.keeper.healthAt(first.clockMs).level).toBe("at-risk");
  life.settle();
  expect([coreOf(first).memberIds.length, coreOf(first).voterIds.length]).toEqual([2, 1]);
});

test("a copy that was dropped is not elected with the vote of the witness", () => {
  const life = found(shapes.witness);
  const { primaryBox, site, world, history } = life;
  const other = site.members.find((box) => box !== primaryBox && !box.settings.isWitness);
  switchOff(other);
  world.run(50);
  life.awaitWrite();
  switchOff(primaryBox);
  other.start();
  const { lastSeen } = history;
  world.run(30_000);
  expect(history.lastSeen).toBe(lastSeen);
  expect(other.nodes[0].slotCount).toBe(0);
  life.settle();
});

test("a hand-over keeps both copies on the list", () => {
  const life = found(shapes.witness);
  const { primaryBox, site, world } = life;
  const other = site.members.find((box) => box !== primaryBox && !box.settings.isWitness);
  other.nodes[0].admin({ kind: "failover", mode: "normal" });
  const counts = new Set<number>();
  for (let count = 0; count < 400; count++) {
    world.run(2);
    if (coreOf(other).isLeader) counts.add(coreOf(other).memberIds.length);
  }
  expect([...counts]).toEqual([2]);
});

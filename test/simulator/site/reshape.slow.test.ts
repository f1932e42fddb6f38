/** A few seeds of the story "reshape", and faults planted into the keeper that its checks must find. */
import { expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { againstDurable, joinedWhileSwitching, outgrown, Reshaper } from "./reshape.ts";
import { runSiteSeed } from "./schedules.ts";
import { Site } from "./site.ts";
import { SiteWorld } from "./world.ts";

const TIMEOUT_MS = 1_800_000;

function halfFull(hosts, shape, sabotage?, seed = 1) {
  const site = new Site(new SiteWorld({ seed, sabotage }), { hosts, witnesses: 0, shape });
  site.world.slotBytes = 10_600;
  for (const box of site.boxes) box.memoryBytes = 2 ** 29;
  site.found();
  return new Reshaper(site);
}

function split(reshaper) {
  reshaper.insist({ shards: 3 });
  reshaper.finish({ shards: 3 });
}

test(
  "the first seeds",
  () => {
    for (let seed = 1; seed <= orSoak(2, 500); seed++)
      expect(runSiteSeed(seed, { story: "reshape" }).error, `seed ${seed}`).toBeUndefined();
  },
  TIMEOUT_MS,
);

test(
  "a site whose data outgrows its target finds the way back",
  () => outgrown(halfFull(3, {})),
  TIMEOUT_MS,
);

test("a default site can become durable", () => againstDurable(halfFull(3, {})), TIMEOUT_MS);

test(
  "a fifth box may join while a site becomes durable",
  () => {
    // The change is refused if the fifth box has joined first, which depends on the seed.
    const becomesDurable = (seed) => {
      const reshaper = halfFull(4, { shards: 1 }, undefined, seed);
      joinedWhileSwitching(reshaper);
      return reshaper.anyBox.record.site.isDurable;
    };
    expect([1, 2, 3, 4, 5, 6, 7, 8].some(becomesDurable)).toBe(true);
  },
  TIMEOUT_MS,
);

test(
  "five boxes get their votes one by one, and a node remembers them",
  () => {
    const reshaper = halfFull(5, { shards: 1 });
    split(reshaper);
    const [node] = reshaper.site.nodes;
    node.crash();
    node.start();
    expect(node.state.boxVoterIds).toHaveLength(5);
  },
  TIMEOUT_MS,
);

test(
  "the checks notice if all boxes get their votes at once",
  () => {
    const reshaper = halfFull(5, { shards: 1 }, (keeper) => {
      const instructions = keeper.instructions.bind(keeper);
      keeper.instructions = (nowMs) => {
        const { reshaping, members } = keeper.record?.site ?? {};
        return {
          ...instructions(nowMs),
          voterIds: reshaping && members.map(({ voterId }) => voterId),
        };
      };
    });
    expect(() => split(reshaper)).toThrow("need not overlap");
  },
  TIMEOUT_MS,
);

test(
  "the checks notice if the shards get their final limits at once",
  () => {
    const reshaper = halfFull(3, { shards: 1 }, (keeper) => {
      const instructions = keeper.instructions.bind(keeper);
      keeper.instructions = (nowMs) => {
        const { shards, boxes } = keeper.memory;
        for (const limits of shards.values()) limits.limitBytes = boxes[0].shareBytes;
        return instructions(nowMs);
      };
    });
    expect(() => split(reshaper)).toThrow("is full");
  },
  TIMEOUT_MS,
);

/** Counts the work that changes of the shared configuration cause in a simulated site. */
import { expect, test } from "bun:test";
import { versionName } from "../../../src/keeper/shared-state.ts";
import type { SimBox } from "./box.ts";
import { Site } from "./site.ts";
import { SiteWorld } from "./world.ts";

const changeCount = 30;

function foundSite(seed: number): Site {
  const world = new SiteWorld({ seed, hasRealTiming: true });
  const site = new Site(world, { hosts: 3, witnesses: 0, shape: {} });
  site.found();
  return site;
}

/** Makes one change, and expects all nodes to have it by its confirmation. Returns the verdicts seen meanwhile. */
function change({ world, boxes, nodes }: Site, box: SimBox): string[] {
  const levels = new Set<string>();
  let end: { problem?: string; versions: string[] } | undefined;
  box.onEdited = ({ problem }) => {
    end = { problem, versions: nodes.map(({ configVersion }) => configVersion) };
  };
  box.edit((text) => `${text}x`);
  for (let step = 0; step < 2000 && end === undefined; step++) {
    world.run(5);
    for (const { keeper } of boxes) levels.add(keeper.report().level);
  }
  const version = versionName(box.keeper.shared.version);
  expect(end).toEqual({ problem: undefined, versions: nodes.map(() => version) });
  return [...levels];
}

test.each([1, 2])("a run of changes shares the rounds of the other boxes: seed %d", (seed) => {
  const site = foundSite(seed);
  const [proposer, ...others] = site.boxes;
  for (const { work } of site.boxes) Object.assign(work, { rounds: 0, polls: 0, saves: 0 });
  const levels = Array.from({ length: changeCount }, () => change(site, proposer));
  // A box whose polls are slow can miss the answer that confirms a change, and is then rightly called behind.
  expect(levels.filter((seen) => seen.includes("at-risk")).length).toBeLessThan(0.2 * changeCount);
  expect(proposer.work.rounds).toBeLessThan(2.5 * changeCount);
  for (const { work } of others) {
    expect(work.rounds).toBeLessThan(0.5 * changeCount);
    expect(work.polls).toBeLessThan(1.5 * changeCount);
  }
  for (const { work } of site.boxes) expect(work.saves).toBe(2 * changeCount);
  site.world.until("all boxes rest", 10_000, () =>
    site.boxes.every(({ keeper }) => keeper.rest.isResting),
  );
});

test("boxes that learn only from answers get each change too", () => {
  const site = foundSite(1);
  for (const box of site.boxes.slice(1)) box.learnsOnlyFromAnswers = true;
  for (const box of site.boxes) change(site, box);
  expect(site.boxes.map(({ record }) => record.shared.text)).toEqual(["xxx", "xxx", "xxx"]);
});

test("a node that does not follow puts the site at risk, also during further changes", () => {
  const { world, boxes, nodes } = foundSite(1);
  const [proposer] = boxes;
  Object.defineProperty(nodes.at(-1), "configVersion", { get: () => "0", set() {} });
  let endedCount = 0;
  proposer.onEdited = () => {
    endedCount++;
    proposer.later(0, () => proposer.edit((text) => `${text}x`));
  };
  proposer.edit(() => "x");
  world.until("the first change has ended", 10_000, () => endedCount === 1);
  for (let step = 0; step < 500; step++) {
    for (const box of boxes)
      expect(box.keeper.healthAt(box.clockMs).reason).toContain("lacks the latest configuration");
    world.run(10);
  }
  expect(endedCount).toBeGreaterThan(2);
});

/** The cluster bus between the two replicas of a shard is blocked, while their boxes and their primary reach both. */
import { expect, test } from "bun:test";
import { settlingMaxMs } from "../../../simulator/site/settling.ts";
import { Site } from "../../../simulator/site/site.ts";
import { nodeTimeoutMs, SiteWorld } from "../../../simulator/site/world.ts";

const faults = {
  "all packets": (network, one, other) => {
    network.wall(one, other);
    network.wall(other, one);
  },
  "the connections of the first replica": (network, one, other) => network.wall(one, other),
  "the connections of the second replica": (network, one, other) => network.wall(other, one),
};

const cases = Object.keys(faults).flatMap((fault) => [
  [fault, "new"],
  [fault, "quiet"],
]);

test.each(cases)("a firewall that drops %s puts a %s site at risk", (fault, age) => {
  const world = new SiteWorld({ seed: 1 });
  const site = new Site(world, { hosts: 3, witnesses: 0, shape: { shards: 1 } });
  site.found();
  const keepers = site.boxes.map(({ keeper }) => keeper);
  if (age === "quiet") {
    world.run(10 * nodeTimeoutMs);
    world.until("all boxes rest", settlingMaxMs, () => keepers.every(({ rest }) => rest.isResting));
  }
  faults[fault](world.network, ...site.nodes.filter(({ primaryId }) => primaryId));
  world.run(5 * nodeTimeoutMs);
  for (let count = 0; count < 50; count++) {
    for (const { keeper, clockMs } of site.boxes)
      expect(keeper.healthAt(clockMs).reason).toMatch(/the nodes of \S+ do not reach/);
    world.run(nodeTimeoutMs / 10);
  }
  site.recover();
});

import { expect, test } from "bun:test";
import { consequencesOf } from "../../../../src/cli/reshape/consequences.ts";

const size = ([shards, replicas]) => ({ shards, replicas });
const strict = (replicasMin) => ({ site: { replicasMin } });

test.each([
  [[1, 2], [3, 1], {}, /^$/, /CROSSSLOT.*Sidekiq.*closed.*backup.*Redisson/],
  [[3, 1], [1, 2], {}, /^$/, /^Connections .* after the last slots/],
  [[3, 1], [3, 2], strict(2), /^$/, /^$/],
  [[3, 1], [3, 0], {}, /^$/, /no failover/],
  [[3, 2], [3, 1], strict(1), /^$/, /stop writes when a box fails/],
  [[1, 2], [3, 1], strict(2), /would stop all writes. Choose --replicas 2/, /./],
  [[1, 2], [3, 1], { causes: [{ code: "restore-unfinished" }] }, /restore is unfinished/, /./],
])("from %j to %j with a node that reports %j", (before, after, node, obstacle, warning) => {
  const boxes = [
    { nodes: [{ site: {} }, { site: {}, ...node }] },
    { isWitness: true, nodes: [strict(9)] },
  ];
  const found = consequencesOf(boxes, { present: size(before), target: size(after) });
  expect(found.obstacles.join()).toMatch(obstacle);
  expect(found.warnings.join()).toMatch(warning);
});

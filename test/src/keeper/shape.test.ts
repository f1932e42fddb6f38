import { expect, test } from "bun:test";
import { shapeProblem, sizeOf } from "../../../src/keeper/shape.ts";

const boxes = (hosts: number, witnesses: number) =>
  Array.from({ length: hosts + witnesses }, (_, i) => ({ isWitness: i >= hosts }));

test.each([
  [{}, 3, 0, [3, 1, 2]],
  [{}, 2, 1, [2, 1, 2]],
  [{ shards: 1 }, 3, 0, [1, 2, 1]],
  [{ shards: 1 }, 2, 1, [1, 1, 1]],
  [{ shards: 5 }, 3, 0, [5, 1, 4]],
  [{ shards: 2, replicas: 0 }, 3, 0, [2, 0, 1]],
])(
  "%j on %d boxes and %d witnesses has these shards, replicas and nodes: %j",
  (shape, hosts, witnesses, size) => {
    const { shards, replicas, nodesPerHost } = sizeOf(shape, boxes(hosts, witnesses));
    expect([shards, replicas, nodesPerHost]).toEqual(size);
    expect(shapeProblem(shape, boxes(hosts, witnesses))).toBeUndefined();
  },
);

test.each([
  [{}, 2, 0, "automatic failover needs three boxes, or two and a witness"],
  [{}, 33, 0, "a site has at most 32 boxes"],
  [{}, 1, 2, "a site needs two boxes that are not witnesses"],
  [{ replicas: 2 }, 2, 1, "--replicas 2 needs 3 boxes for data, not 2"],
  [{ shards: 99 }, 3, 0, "a box runs at most 64 nodes; use --shards 3"],
  [
    { shards: 4 },
    3,
    0,
    "with --shards 4, one of 3 boxes has 2 of 4 votes, so no failover could replace it; use --shards 3",
  ],
  [
    { shards: 1, replicas: 1 },
    3,
    0,
    "with --shards 1 --replicas 1, one of 3 boxes has 1 of 2 votes, so no failover could replace it; use --replicas 2",
  ],
])("%j on %d boxes and %d witnesses is refused", (shape, hosts, witnesses, problem) => {
  expect(shapeProblem(shape, boxes(hosts, witnesses))).toBe(problem);
});

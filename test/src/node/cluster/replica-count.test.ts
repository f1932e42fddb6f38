import { expect, test } from "bun:test";
import { replicasRegroupMs } from "../../../../src/base/limits.ts";
import { ReplicaCount } from "../../../../src/node/cluster/replica-count.ts";

const owner = { slotCount: 1 };
const mine = { primaryId: "me" };
const theirs = { primaryId: "other" };
const failed = { isFailed: true };
const suspected = { isSuspected: true };

/** Returns the count at the primary "me", which has this many links to replicas that are online. */
function countWith(others: object, linkCount: number, sinceElectionMs = replicasRegroupMs): number {
  const peers = { me: owner, ...others };
  let nowMs = 0;
  const node = {
    clock: { steadyMs: () => nowMs },
    replication: { countAcknowledged: () => linkCount },
  };
  const queries = {
    myId: "me",
    currentEpoch: 1,
    dataNodeIds: () => Object.keys(peers),
    node: (id: string) => ({ slotCount: 0, primaryId: null, hasData: true, ...peers[id] }),
  };
  const count = new ReplicaCount(node as never, queries as never);
  queries.currentEpoch++;
  count.onConfigChanged();
  nowMs += sinceElectionMs;
  count.onConfigChanged();
  return count.value;
}

test.each([
  ["no replica", {}, 0, 0],
  ["two replicas", { a: mine, b: mine }, 2, 2],
  ["one is synchronizing", { a: mine, b: mine }, 1, 1],
  ["the only one is synchronizing", { a: mine }, 0, 1],
  ["one has lost power", { a: mine, b: { ...mine, ...suspected } }, 2, 1],
  ["the only one has failed", { a: { ...mine, ...failed } }, 1, 0],
  ["the primary is cut off", { a: { ...mine, ...suspected } }, 0, 1],
  ["another shard has fewer", { a: mine, b: mine, other: owner, c: theirs }, 2, 1],
  ["another shard has none", { a: mine, other: owner, c: { ...theirs, ...failed } }, 1, 0],
  [
    "another shard has an empty one",
    { a: mine, b: mine, other: owner, c: theirs, d: { ...theirs, hasData: false } },
    2,
    1,
  ],
])("%s", (_name, others, linkCount, expected) => {
  expect(countWith(others, linkCount)).toBe(expected);
});

test("a new primary expects the living nodes of its shard, for a limited time", () => {
  for (const others of [{ other: {} }, { other: failed, a: theirs }]) {
    expect(countWith(others, 0, 0)).toBe(1);
    expect(countWith(others, 0)).toBe(0);
  }
  expect(countWith({ other: failed }, 0, 0)).toBe(0);
});

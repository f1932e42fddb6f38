import { expect, test } from "bun:test";
import {
  doReplicasVote,
  majorityOf,
  sentinelVotesNeeded,
  votesByRole,
} from "../../../../src/base/redis/votes.ts";

test("half of the votes are no majority", () => {
  expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3]);
});

test("a quorum can raise the votes that a sentinel needs, but not lower them", () => {
  expect([1, 3, 4].map((quorum) => sentinelVotesNeeded(5, quorum))).toEqual([3, 3, 4]);
});

test("replicas vote only in a single shard, with a witness or a list", () => {
  expect(doReplicasVote(1, true, false)).toBe(true);
  expect(doReplicasVote(1, false, true)).toBe(true);
  expect(doReplicasVote(1, false, false)).toBe(false);
  expect(doReplicasVote(0, true, true)).toBe(false);
  expect(doReplicasVote(2, true, true)).toBe(false);
});

test("only a witness votes without slots in its shard", () => {
  const voters = (hasSlots, replicasVote) =>
    ["primary", "replica", "witness"].filter((role) => votesByRole(role, hasSlots, replicasVote));
  expect(voters(false, true)).toEqual(["witness"]);
  expect(voters(true, false)).toEqual(["primary", "witness"]);
  expect(voters(true, true)).toEqual(["primary", "replica", "witness"]);
});

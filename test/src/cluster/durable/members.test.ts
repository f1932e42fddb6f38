import { expect, test } from "bun:test";
import { DurableCore } from "../../../../src/cluster/durable/core.ts";
import { a, b, primaryView, shardState, statusOf } from "../../../support/cluster/durable-view.ts";

/** Returns node `a` as the leader of a shard with these members, elected with the vote of `b`. */
function leaderOf(ids: readonly string[]): DurableCore {
  const hardState = shardState(0, ids, "0-16383");
  const core = new DurableCore(a, hardState);
  core.onLoaded({ term: 1, offset: 100 });
  for (const vote of [{}, { term: 2, votedFor: a }]) {
    core.peers.set(b, statusOf(hardState, { primaryId: a, ...vote }));
    core.step(primaryView);
  }
  core.onSynced({ term: 2, offset: 100 });
  core.step(primaryView);
  expect(core.isLeader).toBe(true);
  return core;
}

test("a leader that is about to be replaced keeps the member whose link has closed", () => {
  const core = leaderOf([a, b]);
  core.onAcknowledged(b, 2, 100);
  core.onUnlinked(b);
  core.step({ ...primaryView, needsSuccessor: true });
  expect(core.memberIds).toEqual([a, b]);
  core.step(primaryView);
  expect(core.memberIds).toEqual([a]);
});

test("a leader that is no member takes the place of the only one, if that stalls", () => {
  const core = leaderOf([b]);
  expect([core.memberIds, core.commitOffset]).toEqual([[b], -1]);
  core.step({ ...primaryView, isStalled: true });
  expect([core.memberIds, core.commitOffset]).toEqual([[a], 100]);
});

/** What `DurableCore` does for a site of several shards. `durable.test.ts` has the tests for a single one. */
import { expect, test } from "bun:test";
import { DurableCore } from "../../../../src/cluster/durable/core.ts";
import {
  a,
  b,
  low,
  primaryView,
  shardState,
  statusOf,
} from "../../../support/cluster/durable-view.ts";

/** Returns the only member of a shard as its leader. It needs node `b` to store a list, which `store` does. */
function leader() {
  const saved = shardState(1, [a], low);
  const core = new DurableCore(a, { ...saved, members: { ...saved.members, voterIds: [a, b] } });
  const store = (): void => {
    core.peers.set(b, statusOf(core.hardState, { primaryId: a, wantsToLeave: true }));
    core.step(primaryView);
  };
  core.onLoaded({ term: 1, offset: 100 });
  core.onSynced({ term: 1, offset: 100 });
  // The pre-vote, the vote, and the first list of the term.
  for (let round = 0; round < 3; round++) store();
  core.onSynced({ term: 2, offset: 100 });
  core.step(primaryView);
  return { core, store };
}

test("a new leader keeps the holding of its predecessor", () => {
  const { core } = leader();
  expect(core.hardState.members).toMatchObject({ term: 2, holding: { slots: low } });
});

test("the commit offset stands still until the voters have stored a new holding", () => {
  const { core, store } = leader();
  expect(core.commitOffset).toBe(100);
  core.changeHolding({ slots: "0-9000" });
  core.onSynced({ term: 2, offset: 200 });
  core.step(primaryView);
  expect(core.commitOffset).toBe(100);
  store();
  expect(core.commitOffset).toBe(200);
});

test("the commit offset advances while only a change of the members is unstored", () => {
  const { core } = leader();
  core.peers.set(b, statusOf(core.hardState, { primaryId: a }));
  core.onAcknowledged(b, 2, 100);
  core.step(primaryView);
  expect(core.memberIds).toEqual([a, b]);
  expect(core.isListStored).toBe(false);
  core.onSynced({ term: 2, offset: 200 });
  core.onAcknowledged(b, 2, 200);
  expect(core.commitOffset).toBe(200);
});

test("a holding changes only after the voters have stored the last list", () => {
  const { core, store } = leader();
  core.changeHolding({ slots: "0-9000" });
  expect(() => core.changeHolding({ slots: low })).toThrow("after the voters have stored");
  store();
  expect(core.mayChangeHolding).toBe(true);
});

test("a voter that has saved a list only in a later term does not count for it", () => {
  const { core } = leader();
  expect(core.isStoredByVoters).toBe(true);
  core.peers.set(b, statusOf(core.hardState, { term: 3 }));
  expect(core.isStoredByVoters).toBe(false);
});

test("a node without the data can lead a shard only if that is vacant", () => {
  const membersAfter = (isVacant: boolean) => {
    const core = new DurableCore(a, shardState(1, [b], ""));
    core.onEmptied();
    core.step({ ...primaryView, isVacant });
    return core.memberIds;
  };
  expect([false, true].map(membersAfter)).toEqual([[b], [a]]);
});

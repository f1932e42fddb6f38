/** The only voter of a small site has elected itself after a start, and then hears from the other copy. */
import { expect, test } from "bun:test";
import { DurableCore } from "../../../../src/cluster/durable/core.ts";
import { a, b, primaryView, statusOf } from "../../../support/cluster/durable-view.ts";

function restarted(voterIds: string[]): DurableCore {
  const members = { term: 1, version: 1, ids: [a], voterIds };
  const core = new DurableCore(a, { term: 1, votedFor: a, heldTerm: 1, members });
  core.onLoaded({ term: 1, offset: 100 });
  return core;
}

function hear(core: DurableCore, term: number, offset: number): void {
  core.peers.set(b, statusOf(core.hardState, { primaryId: a, position: { term, offset } }));
  core.step(primaryView);
}

test("it keeps one term if the copy that is ahead fails before it has taken over", () => {
  const core = restarted([a]);
  core.step(primaryView);
  hear(core, 1, 200);
  expect(core.isLeader).toBe(false);
  for (let round = 0; round < 5; round++) core.step({ ...primaryView, isDown: (id) => id === b });
  expect([core.isLeader, core.hardState.term]).toEqual([true, 3]);
  hear(core, 1, 200);
  expect(core.isLeader).toBe(false);
});

test("a leader that others have elected does not give way when it becomes the only voter", () => {
  const core = restarted([a, b]);
  // The pre-vote, the vote, and the first list of the term.
  for (let round = 0; round < 3; round++) hear(core, 1, 100);
  expect(core.isLeader).toBe(true);
  const { hardState } = core;
  core.hardState = { ...hardState, members: { ...hardState.members, version: 9, voterIds: [a] } };
  core.reach(core.stream, 500);
  core.peers.set(b, statusOf(core.hardState, { primaryId: a, position: core.position }));
  core.step({ ...primaryView, offset: 500 });
  expect([core.isLeader, core.hardState.term]).toEqual([true, 2]);
});

import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { Durable } from "../../../../src/cluster/durable/state.ts";
import { newHardState } from "../../../../src/cluster/durable/status.ts";
import { chooseElectorate } from "../../../../src/cluster/electorate/choose.ts";
import { changeMembers } from "../../../../src/cluster/electorate/member-change.ts";
import { fromConfig } from "../../../../src/cluster/file/saved-state.ts";
import {
  a,
  b,
  c,
  me,
  record,
  replica,
  rival,
  slotsOf,
  threePrimaries,
} from "../../../support/cluster/core.ts";

test.each([
  ["three primaries", false, false, [me, a, b]],
  ["three primaries and a witness", false, true, [me, a, b, c]],
  ["one primary with slots", true, false, [a]],
  ["one primary with slots and a witness", true, true, [a, replica, rival, c]],
])("who votes with %s", (_, hasOneOwner, hasWitness, voters) => {
  const config = threePrimaries();
  const witnesses = hasWitness ? [record(c, { flags: NodeFlag.primary | NodeFlag.witness })] : [];
  const state = fromConfig({ ...config, nodes: [...config.nodes, ...witnesses] }, 1);
  if (hasOneOwner) state.give(slotsOf([0, 16_383]), state.find(a));
  const electorate = electorateOf(state);
  expect(state.nodeList.filter((node) => electorate.hasVote(node)).map(({ id }) => id)).toEqual(
    voters,
  );
  expect(electorate.voterCount).toBe(voters.length);
});

function electorateOf(state) {
  const context = { state, myself: state.myself };
  chooseElectorate(context);
  return context.electorate;
}

test("the voters of a member list come before a voter list, and before those that the boxes name", () => {
  const state = fromConfig(threePrimaries(), 1);
  state.give(slotsOf([0, 16_383]), state.myself);
  const poll = () => {
    const { listedIds, mode, voterCount, quorum } = electorateOf(state);
    return [listedIds, mode, voterCount, quorum];
  };
  state.durable = new Durable(me, newHardState);
  expect(poll()).toEqual([[], "roles", 1, 1]);
  state.voterList = { primaryId: me, epoch: 1, version: 1, ids: [me, a, b] };
  expect(poll()).toEqual([[me, a, b], "list", 3, 2]);
  const members = { term: 1, version: 1, ids: [me, a, b, c] };
  state.durable = new Durable(me, { ...newHardState, members });
  expect(poll()).toEqual([members.ids, "members", 4, 3]);
  state.boxVoterIds = [a];
  expect(poll()).toEqual([members.ids, "members", 4, 3]);
  state.durable = new Durable(me, { ...newHardState, members: { ...members, voterIds: [b] } });
  expect(poll()).toEqual([[b], "members", 1, 1]);
});

test("members change one at a time, after their majority has saved the list", () => {
  const change = (saved, next) =>
    changeMembers(
      [me, a, b],
      (id) => saved.includes(id),
      () => next,
    );
  expect(change([me, c], [me, a, b, c])).toBeNull();
  expect(change([me, b], [me, a, b, c])).toEqual([me, a, b, c]);
  expect(change([me, b], [])).toEqual([]);
  expect(() => change([me, b], [me, a, c])).toThrow("one at a time");
});

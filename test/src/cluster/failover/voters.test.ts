import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { hasVote, updateVoters } from "../../../../src/cluster/failover/voters.ts";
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
  updateVoters(state);
  expect(state.nodeList.filter((node) => hasVote(state, node)).map(({ id }) => id)).toEqual(voters);
  expect(state.voters).toBe(voters.length);
});

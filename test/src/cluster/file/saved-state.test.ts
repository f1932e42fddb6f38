import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { fromConfig, toConfig } from "../../../../src/cluster/file/saved-state.ts";
import { a, b, c, me, record, replica, threePrimaries } from "../../../support/cluster/core.ts";

const flags = NodeFlag.myself | NodeFlag.primary;

test("slots, roles and epochs come back; a replica has the epoch of its primary", () => {
  const config = { ...threePrimaries(), lastVoteEpoch: 4 };
  const state = fromConfig(config, 1);
  expect([state.owners[100]?.id, state.find(replica)?.primary?.id]).toEqual([a, a]);
  const nodes = config.nodes.map((node) => ({
    ...node,
    connected: node.id === me,
    // A primary with replicas is marked.
    flags: node.id === a ? node.flags | NodeFlag.migrateTo : node.flags,
    configEpoch: node.primaryId === a ? 2 : node.configEpoch,
  }));
  expect(toConfig({ state, wallMs: (timeMs) => timeMs })).toMatchObject({ ...config, nodes });
});

test("the current epoch is at least that of each node, and old times count from the start", () => {
  const nodes = [record(me, { flags }), record(b, { configEpoch: 9, pingSentMs: 5 })];
  const state = fromConfig({ nodes, currentEpoch: 2, lastVoteEpoch: 0 }, 777);
  expect([state.currentEpoch, state.find(b)?.pingSentMs, state.myself.pingSentMs]).toEqual([
    9, 777, 0,
  ]);
});

test("a node that only a migration names is added without an address", () => {
  const nodes = [record(me, { flags, importing: [{ slot: 7, nodeId: c }] })];
  const state = fromConfig({ nodes, currentEpoch: 0, lastVoteEpoch: 0 }, 1);
  expect(state.importingFrom.get(7)).toMatchObject({ id: c, flags: NodeFlag.noAddress });
});

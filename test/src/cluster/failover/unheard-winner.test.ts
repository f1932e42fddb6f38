import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  a,
  b,
  logs,
  me,
  record,
  replica,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

test.each([
  ["raises its epoch once if a silent replica may have won", 6, [a, b], 1, null],
  ["keeps its epoch if there was no election", 5, [a, b], 0, null],
  ["keeps its epoch if the replica answers", 6, [a, b, replica], 0, null],
  ["keeps its epoch after a recovery", 1_000_000, [a, b], 0, null],
  ["keeps its epoch if an unknown node has its slots", 6, [a, b], 0, "f".repeat(40)],
])("a restarted primary of a site %s", (_, currentEpoch, answering, count, ownerId) => {
  const config = threePrimaries();
  const own = record(replica, { flags: NodeFlag.replica, primaryId: me });
  const teller = new Teller({ ...config, nodes: [...config.nodes.slice(0, 3), own] }).connect();
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  const { slots } = config.nodes[0];
  if (ownerId) teller.hear(a, { type: "update", nodeId: ownerId, configEpoch: 6, slots });
  const lines = Array.from({ length: 40 }).flatMap(() => {
    for (const id of answering) teller.pong(id, { currentEpoch });
    return logs(teller.wait(100));
  });
  expect(teller.core.queries.state).toBe("ok");
  expect(lines.filter((line) => line.includes("keeps its slots"))).toHaveLength(count);
});

/** A restarted replica whose nodes.conf is older than its time as a primary. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { me, record, rival, slotsOf, Teller } from "../../../support/cluster/core.ts";

test.each([
  ["takes its slots back", 3, true],
  ["stays a replica if it was replaced before the reminder arrived", 5, false],
])("a node that is reminded of its epoch %s", (_, ownerEpoch, isPrimary) => {
  const slots = slotsOf([0, 16_383]);
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: rival, configEpoch: 0 }),
    record(rival, { flags: NodeFlag.primary, slots, configEpoch: ownerEpoch }),
  ];
  const teller = new Teller({ nodes, currentEpoch: 5, lastVoteEpoch: 0 }).connect();
  teller.hear(rival, { type: "update", nodeId: me, configEpoch: 4, slots });
  const own = teller.core.queries.config().nodes.find(({ id }) => id === me);
  expect((own.flags & NodeFlag.primary) !== 0).toBe(isPrimary);
});

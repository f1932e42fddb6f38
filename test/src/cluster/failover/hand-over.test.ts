/** Single steps of a primary that waits for its replicas after a restart. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { me, record, replica, rival, slotsOf, Teller } from "../../../support/cluster/core.ts";

test("a replica that synchronizes twice does not end the wait for another", () => {
  const replid = "a".repeat(40);
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    ...[replica, rival].map((id) => record(id, { flags: NodeFlag.replica, primaryId: me })),
  ];
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, sharedHistory: replid };
  const teller = new Teller(config).connect();
  const stateAfter = (address: string) => {
    teller.handle({ kind: "historyShared", replid, replica: address });
    for (let tick = 0; tick < 22; tick++) {
      for (const id of [replica, rival]) teller.pong(id);
      teller.wait(100);
    }
    return teller.core.queries.state;
  };
  expect(["one:1", "one:1", "two:1"].map(stateAfter)).toEqual(["fail", "fail", "ok"]);
});

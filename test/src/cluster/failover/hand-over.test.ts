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

test.each([
  ["does not wait for a silent replica", false, false, "ok"],
  ["waits for a replica that answers without its box", true, false, "fail"],
  ["waits if its own files are damaged", false, true, "fail"],
])("the first of two boxes %s", (_, answers, hasLostData, state) => {
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    record(replica, { flags: NodeFlag.replica, primaryId: me }),
  ];
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, sharedHistory: "a".repeat(40) };
  const teller = new Teller(config, { nodeTimeoutMs: 5000 }).connect();
  teller.handle({ kind: "site", voterIds: [me], isUnfit: false, isAlone: true });
  teller.handle({ kind: "dataLoaded", slotsWithKeys: [], hasLostData });
  if (answers) teller.pong(replica);
  teller.wait(2500);
  expect(teller.core.queries.state).toBe(state);
});

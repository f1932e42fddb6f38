/** Votes. Names in brackets are sections of the Redis Cluster Specification. */
import { beforeEach, describe, expect, test } from "bun:test";
import { type BusMessage, MessageFlag, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterEffect } from "../../../../src/cluster/effects.ts";
import {
  a,
  b,
  kinds,
  logs,
  me,
  ping,
  record,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("votes (Replica election and promotion)", () => {
  let teller: Teller;
  const request = (
    sender: string,
    currentEpoch: number,
    changes: Partial<BusMessage> = {},
  ): ClusterEffect[] =>
    teller.hear(sender, { type: "failoverAuthRequest" }, { currentEpoch, ...changes });

  beforeEach(() => {
    teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: a });
  });

  test("a vote is saved before it is sent", () => {
    const effects = request(replica, 6);
    expect(kinds(effects)).toEqual(["saveConfig", "send failoverAuthAck"]);
    const [saved] = effects;
    expect(saved?.kind === "saveConfig" && saved.config.lastVoteEpoch).toBe(6);
    expect(logs(effects)).toEqual([`Failover auth granted to ${replica} for epoch 6`]);
  });

  test("a vote is sent although we have no link of our own to the replica", () => {
    teller.handle({ kind: "linkClosed", linkId: teller.links.get(replica)!, reason: "reset" });
    expect(kinds(request(replica, 6))).toEqual(["saveConfig", "send failoverAuthAck"]);
  });

  test("votes once per epoch, also after a restart", () => {
    const [saved] = request(replica, 6);
    expect(logs(request(rival, 6))).toEqual([
      `Failover auth denied to ${rival}: already voted for epoch 6`,
    ]);
    teller = new Teller(saved?.kind === "saveConfig" ? saved.config : null).connect();
    expect(logs(request(rival, 6))).toEqual([
      `Failover auth denied to ${rival}: already voted for epoch 6`,
    ]);
  });

  test("refuses votes with the reason", () => {
    expect(logs(request(replica, 4))).toEqual([
      `Failover auth denied to ${replica}: reqEpoch (4) < curEpoch(5)`,
    ]);
    expect(logs(request(b, 6))).toEqual([`Failover auth denied to ${b}: it is a master node`]);
    const stale = request(replica, 7, { configEpoch: 1 });
    expect(logs(stale)).toEqual([
      `Failover auth denied to ${replica}: slot 100 epoch (2) > reqEpoch (1)`,
      `Node ${replica} has old slots configuration, sending an UPDATE message about ${a}`,
    ]);
    request(replica, 8);
    teller.nowMs += 500;
    expect(logs(request(rival, 9))).toEqual([
      `Failover auth denied to ${rival}: can't vote about this master before 1500 milliseconds`,
    ]);
  });

  test("the replica that got the last vote gets the next one without a pause", () => {
    request(replica, 6);
    expect(kinds(request(replica, 7))).toContain("send failoverAuthAck");
  });

  test("a replica that has won and was replaced again waits for that pause", () => {
    request(replica, 6);
    teller.hear(replica, ping("ping"), { primaryId: "", currentEpoch: 6 });
    teller.hear(replica, ping("ping"), { primaryId: a, currentEpoch: 6 });
    expect(logs(request(replica, 7)).join()).toContain("can't vote about this master before");
  });

  test("a failed replica that takes over is not a failed primary", () => {
    teller.hear(b, { type: "fail", nodeId: replica });
    const claim = { primaryId: "", currentEpoch: 6, configEpoch: 6 };
    expect(logs(teller.hear(replica, ping("pong"), claim))).toContain(
      `Clear FAIL state for node ${replica}: it has taken over.`,
    );
    teller.hear(rival, ping("ping"), { primaryId: replica });
    expect(logs(request(rival, 7))).toEqual([`Failover auth denied to ${rival}: its master is up`]);
  });

  test("a primary that is up is replaced only with FORCEACK", () => {
    teller = new Teller(threePrimaries()).connect();
    expect(logs(request(replica, 6))).toEqual([
      `Failover auth denied to ${replica}: its master is up`,
    ]);
    const forced = request(replica, 7, { messageFlags: MessageFlag.forceAck });
    expect(kinds(forced)).toEqual(["saveConfig", "send failoverAuthAck"]);
  });

  test("a replica and a primary without slots have no vote", () => {
    const config = threePrimaries();
    config.nodes[0] = record(me, { flags: NodeFlag.myself | NodeFlag.primary });
    teller = new Teller(config).connect();
    teller.hear(b, { type: "fail", nodeId: a });
    teller.hear(replica, ping("ping"));
    expect(kinds(request(replica, 6))).toEqual([]);
  });
});

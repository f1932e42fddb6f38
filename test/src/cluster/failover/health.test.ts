/** When a primary that has started or was stopped accepts writes. */
import { describe, expect, test } from "bun:test";
import {
  a,
  b,
  kinds,
  logs,
  me,
  ping,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("start", () => {
  test("a primary accepts no writes before it can reach the majority", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 10_000 }).connect();
    // A node that starts cannot know whether it was replaced until it has received messages from the majority.
    expect(logs(teller.wait(2500))).not.toContain("Cluster state changed: ok");
    teller.pong(a);
    // As after a time in the minority, a node that has replaced it gets time to report that.
    expect(logs(teller.wait(4900))).not.toContain("Cluster state changed: ok");
    expect(logs(teller.wait(200))).toContain("Cluster state changed: ok");
  });

  test("a primary accepts no writes before the start delay, even if all others are reachable", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 10_000 }).connect();
    teller.pong(a);
    expect(logs(teller.wait(1900))).not.toContain("Cluster state changed: ok");
    expect(logs(teller.wait(200))).toContain("Cluster state changed: ok");
  });

  test("a primary that was stopped accepts no writes until others had time to report its replacement", () => {
    const teller = new Teller(threePrimaries()).connect();
    const hearAll = (): void => {
      for (const id of [a, b, replica, rival]) teller.pong(id);
    };
    for (let i = 0; i < 30; i++) {
      teller.wait(100);
      hearAll();
    }
    expect(teller.core.queries.state).toBe("ok");
    teller.nowMs += 3000;
    expect(kinds(teller.handle({ kind: "stalled" }))).toEqual(["stateChanged"]);
    expect(teller.core.queries.state).toBe("fail");
    for (let i = 0; i < 9; i++) {
      teller.wait(100);
      hearAll();
    }
    expect(teller.core.queries.state).toBe("fail");
    teller.wait(200);
    expect(teller.core.queries.state).toBe("ok");
  });
});

test("a primary that is reported as failed accepts no writes for a while, if it has a replica", () => {
  const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 5000 }).connect();
  for (const id of [a, b]) teller.pong(id);
  expect(logs(teller.wait(2100))).toContain("Cluster state changed: ok");
  expect(logs(teller.hear(b, { type: "fail", nodeId: me }))).toEqual([]);
  teller.hear(replica, ping("ping"), { primaryId: me });
  expect(logs(teller.hear(b, { type: "fail", nodeId: me }))).toEqual([
    `Node ${b} reports that this node has failed. Refusing writes for now, because a replica may take over.`,
    "Cluster state changed: fail",
  ]);
  expect(logs(teller.wait(2000))).toEqual([]);
  for (const id of [a, b, replica]) teller.pong(id);
  expect(logs(teller.wait(3000))).toContain("Cluster state changed: ok");
});

test.each([
  ["another node", a, "fail"],
  ["this node", me, "ok"],
])("after a stall or a FAIL, while %s has the only vote", (_, voterId, state) => {
  const troubles = [
    (teller) => teller.handle({ kind: "stalled" }),
    (teller) => teller.hear(a, { type: "fail", nodeId: me }),
  ];
  for (const trouble of troubles) {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 5000 }).connect();
    teller.handle({ kind: "site", voterIds: [voterId], isUnfit: false });
    teller.hear(replica, ping("ping"), { primaryId: me });
    for (let tick = 0; tick < 22; tick++) {
      for (const id of [a, b]) teller.pong(id);
      teller.wait(100);
    }
    expect(teller.core.queries.state).toBe("ok");
    trouble(teller);
    expect(teller.core.queries.state).toBe(state);
  }
});

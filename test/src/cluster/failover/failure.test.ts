/** When a node is suspected, counts as failed, and is well again. */
import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  a,
  about,
  b,
  c,
  kinds,
  logs,
  me,
  ping,
  record,
  replica,
  rival,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("failure detection", () => {
  test("PFAIL becomes FAIL only with the report of a second primary", () => {
    const teller = new Teller(threePrimaries()).connect();
    for (const id of [b, replica, rival]) teller.pong(id);
    teller.wait(600);
    for (const id of [b, replica, rival]) teller.pong(id);
    teller.wait(600);
    for (const id of [b, replica, rival]) teller.pong(id);
    expect(teller.core.queries.nodes(false)).toContain(" master,fail? ");
    const effects = teller.hear(b, ping("ping", [about(a, NodeFlag.primary | NodeFlag.pfail)]));
    expect(logs(effects)).toEqual([
      `Node ${b} reported node ${a} as not reachable.`,
      `Marking node ${a} as failing (quorum reached).`,
    ]);
    expect(kinds(effects).slice(0, 2)).toEqual(["saveConfig", "send pong"]);
    expect(kinds(effects)).toContain("send fail");
  });

  test.each([true, false])(
    "a slow replica is told of its failure only if its primary was heard: %p",
    (wasHeard) => {
      const teller = new Teller(threePrimaries()).connect();
      for (let round = 0; round < 25; round++) {
        for (const id of wasHeard ? [a, b, rival] : [b, rival]) teller.pong(id);
        teller.nowMs += 100;
        teller.openLinks();
      }
      teller.openLinks();
      const effects = teller.hear(
        b,
        ping("ping", [about(replica, NodeFlag.replica | NodeFlag.pfail)]),
      );
      const told = effects
        .filter(({ message }) => message?.body.type === "fail")
        .map(({ linkId }) => linkId);
      expect(told).toContain(teller.links.get(b));
      expect(told.includes(teller.links.get(replica))).toBe(wasHeard);
    },
  );

  test("a report older than two node timeouts does not count", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, ping("ping", [about(a, NodeFlag.primary | NodeFlag.pfail)]));
    expect(teller.core.queries.countFailureReports(a)).toBe(1);
    teller.wait(2100);
    expect(teller.core.queries.countFailureReports(a)).toBe(0);
  });

  test("FAIL of a primary is cleared only after two node timeouts", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: a });
    teller.nowMs += 1500;
    expect(logs(teller.pong(a))).toEqual([]);
    teller.nowMs += 600;
    expect(logs(teller.pong(a))).toEqual([
      `Clear FAIL state for node ${a}: is reachable again and nobody is serving its slots ` +
        "after some time.",
      "Cluster state changed: ok",
    ]);
  });

  test("FAIL of a replica is cleared at once; FAIL messages from unknown nodes are ignored", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: replica });
    expect(logs(teller.pong(replica))).toEqual([
      `Clear FAIL state for node ${replica}: replica is reachable again.`,
    ]);
    expect(logs(teller.hear(c, { type: "fail", nodeId: replica }))).toEqual([
      `Ignoring FAIL message from unknown node ${c} about ${replica}`,
    ]);
  });
});

test("a primary that failed before our start is well when it replies, and is not announced as failed", () => {
  const config = threePrimaries();
  config.nodes[0] = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
  config.nodes[1] = record(a, {
    flags: NodeFlag.primary | NodeFlag.fail,
    configEpoch: 2,
    slots: slotsOf([100, 199]),
    port: 7001,
    busPort: 17_001,
  });
  const teller = new Teller(config, { nodeTimeoutMs: 5000 }).connect();
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: false, loading: false };
  teller.handle({ kind: "replication", facts });
  const sent = kinds(teller.wait(1200));
  expect(sent).toContain("send failoverAuthRequest");
  expect(sent).not.toContain("send fail");
  expect(logs(teller.pong(a))).toContain(
    `Clear FAIL state for node ${a}: is reachable again and nobody is serving its slots after some time.`,
  );
});

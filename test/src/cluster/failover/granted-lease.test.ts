import { expect, test } from "bun:test";
import { leaseMs } from "../../../../src/cluster/limits.ts";
import {
  a,
  b,
  kinds,
  ping,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

const VOTE = "send failoverAuthAck";

/** A voter that has just renewed the lease of `a`, and is then asked to replace it. */
function asked() {
  const teller = new Teller(threePrimaries()).connect();
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  teller.hear(a, ping("ping"));
  teller.hear(b, { type: "fail", nodeId: a });
  const effects = teller.hear(replica, { type: "failoverAuthRequest" }, { currentEpoch: 6 });
  expect(kinds(effects)).not.toContain(VOTE);
  return teller;
}

test("a vote waits until the lease that the voter gave has ended", () => {
  const teller = asked();
  expect(kinds(teller.wait(leaseMs - 100))).not.toContain(VOTE);
  expect(kinds(teller.wait(300))).toContain(VOTE);
});

test("a primary that still pings learns of its failure before the pong, and the vote follows its stop", () => {
  const teller = asked();
  const sent = kinds(teller.hear(a, ping("ping"))).filter((kind) => kind.startsWith("send"));
  expect(sent.slice(0, 2)).toEqual(["send fail", "send pong"]);
  teller.hear(a, ping("ping"), { state: "fail" });
  expect(kinds(teller.tick())).toContain(VOTE);
});

test("the vote stays with the first candidate and its epoch, even if the failure grows old", () => {
  const teller = asked();
  teller.wait(1000);
  teller.hear(rival, { type: "failoverAuthRequest" }, { currentEpoch: 7 });
  teller.core.context.state.find(a).failedMs -= 60_000;
  teller.pong(a);
  expect(kinds(teller.tick())).not.toContain(VOTE);
  teller.hear(a, ping("ping"), { state: "fail" });
  const votes = teller.tick().filter(({ message }) => message?.body.type === "failoverAuthAck");
  expect(votes.map(({ message }) => message.currentEpoch)).toEqual([6]);
});

test("learning of its site does not start a node's delay before its first writes", () => {
  const teller = new Teller(threePrimaries());
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  expect(teller.core.context.health.firstCheckMs).toBe(0);
});

import { expect, test } from "bun:test";
import { leaseMs } from "../../../../src/cluster/limits.ts";
import {
  a,
  b,
  kinds,
  ping,
  replica,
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

import { expect, test } from "bun:test";
import { leaseMs } from "../../../../src/cluster/limits.ts";
import {
  a,
  b,
  kinds,
  logs,
  ping,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

const VOTE = "send failoverAuthAck";

/** A voter that has just renewed the lease of `a`, and is then asked to replace it. */
function asked(teller = new Teller(threePrimaries()).connect()) {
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

const epochsOfVotes = (effects) =>
  effects
    .filter(({ message }) => message?.body.type === "failoverAuthAck")
    .map(({ message }) => message.currentEpoch);

const withLongTimeout = () => new Teller(threePrimaries(), { nodeTimeoutMs: 5000 }).connect();

/** The primary pings just before the wait would have ended, so the vote is due after about 3.4 seconds. */
function prolongWait(teller) {
  teller.wait(leaseMs - 300);
  teller.hear(a, ping("ping"));
}

test("a held vote takes our own link if the candidate's link has closed", () => {
  const teller = asked();
  teller.hangUp(replica);
  teller.hear(a, ping("ping"), { state: "fail" });
  const vote = teller.tick().find(({ message }) => message?.body.type === "failoverAuthAck");
  expect(vote.linkId).toBe(teller.links.get(replica));
});

test("an early election of the voter's own does not shorten the life of a held vote", () => {
  const teller = withLongTimeout();
  teller.core.context.election.isEarly = true;
  asked(teller);
  prolongWait(teller);
  expect(epochsOfVotes(teller.wait(leaseMs + 100))).toEqual([6]);
});

test("a candidate that has died does not keep its primary from serving", () => {
  const teller = asked(withLongTimeout());
  teller.hangUp(replica);
  teller.handle({ kind: "linkClosed", linkId: teller.links.get(replica), reason: "closed" });
  teller.wait(leaseMs + 100);
  expect(kinds(teller.hear(a, ping("ping")))).not.toContain("send fail");
});

test("the pause between votes for two replicas begins when the held vote is sent", () => {
  const teller = asked();
  expect(epochsOfVotes(teller.wait(leaseMs + 400))).toEqual([6]);
  const effects = teller.hear(rival, { type: "failoverAuthRequest" }, { currentEpoch: 7 });
  expect(logs(effects)).toEqual([expect.stringContaining("can't vote about this master before")]);
});

test("a held vote is dropped if the primary has recovered while the voter stood still", () => {
  const teller = asked(withLongTimeout());
  teller.core.context.state.find(a).failedMs -= 60_000;
  teller.nowMs += leaseMs + 100;
  teller.pong(a);
  expect(epochsOfVotes(teller.wait(leaseMs + 100))).toEqual([]);
});

test("learning of its site does not start a node's delay before its first writes", () => {
  const teller = new Teller(threePrimaries());
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  expect(teller.core.context.health.firstCheckMs).toBe(0);
});

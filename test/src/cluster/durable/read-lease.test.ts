/** Single rules of the read lease. `test/simulator/durable/read-lease.test.ts` tries it in whole shards. */
import { expect, test } from "bun:test";
import { DurableCore } from "../../../../src/cluster/durable/core.ts";
import { ReadLease } from "../../../../src/cluster/durable/read-lease.ts";
import { parseStatus, statusText } from "../../../../src/cluster/durable/status.ts";
import { readLeaseMs, readPromiseMs } from "../../../../src/cluster/limits.ts";

const [a, b, c] = [..."abc"].map((letter) => letter.repeat(40));
const members = { term: 7, version: 1, ids: [a, b, c] };
const hardState = { term: 7, votedFor: a, heldTerm: 7, members };
const status = {
  ...hardState,
  position: { term: 7, offset: 100 },
  hasData: true,
  primaryId: a,
  start: null,
  wantsToLeave: false,
};
const leaderStatus = (round: number) => ({
  ...status,
  primaryId: "",
  start: 0,
  lease: { leaderId: a, round },
});
const at = (nowMs: number, hasLeaseReads = true) => ({
  nowMs,
  site: {},
  options: { hasLeaseReads },
});

/** A leader whose round trip began at the time 0, and was acknowledged by both followers in round 1. */
function leader() {
  const core = new DurableCore(a, hardState);
  const lease = new ReadLease(core);
  core.role = "leader";
  core["stored"] = members;
  lease.update(at(0));
  let offset = 100;
  const acknowledge = () => {
    for (const id of [b, c]) core.onAcknowledged(id, 7, offset);
  };
  const isCovered = (nowMs: number) => lease.readOffset(nowMs, nowMs, () => ++offset) < 0;
  for (const id of [b, c]) core.peers.set(id, { ...status, lease: { leaderId: a, round: 1 } });
  expect(isCovered(0)).toBe(false);
  acknowledge();
  return { core, lease, isCovered, acknowledge };
}

test("a lease runs from the start of its round trip", () => {
  const { isCovered } = leader();
  expect([readLeaseMs - 1, readLeaseMs].map(isCovered)).toEqual([true, false]);
});

test("no lease begins while the voters have not stored the latest members", () => {
  const { core, isCovered } = leader();
  core["stored"] = { ...members, version: 0, ids: [a, b] };
  expect(isCovered(1)).toBe(false);
});

test("a change of the members ends a lease", () => {
  const { core, lease, isCovered } = leader();
  expect(isCovered(1)).toBe(true);
  core.hardState = { ...hardState, members: { ...members, version: 2 } };
  lease.update(at(2));
  expect(isCovered(2)).toBe(false);
});

test("promises from before the directive was last changed do not count", () => {
  const { lease, isCovered, acknowledge } = leader();
  lease.update(at(1, false));
  lease.update(at(2, true));
  expect(isCovered(2)).toBe(false);
  acknowledge();
  expect(isCovered(3)).toBe(false);
});

test("a late status of the leader ends no promise", () => {
  const core = new DurableCore(b, hardState);
  const lease = new ReadLease(core);
  for (const round of [3, 2]) {
    core.peers.set(a, leaderStatus(round));
    lease.update(at(0));
  }
  lease.noteAcknowledged(5000);
  const isBoundAfter = (ms: number) => lease.isBound(at(5000 + ms));
  expect([readPromiseMs - 1, readPromiseMs].map(isBoundAfter)).toEqual([true, false]);
});

test("the round follows the parts of a status that earlier releases read", () => {
  const lease = { leaderId: a, round: 3 };
  for (const quietFrom of [undefined, 90]) {
    const older = statusText({ ...status, quietFrom });
    const text = statusText({ ...status, quietFrom, lease });
    expect(text).toStartWith(`${older};`);
    expect(parseStatus(text)).toEqual({ ...status, quietFrom, lease });
  }
});

/** Single decisions of an early election. Whole elections are in `test/simulator/failover/`. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  a,
  b,
  kinds,
  logs,
  me,
  ping,
  record,
  replica,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

const death = { nodeId: a, historyTag: 7, offset: 50 };

function afterReport(config, { heardTag = 7, isLinked = false, facts, options } = {}) {
  const teller = new Teller(config, { nodeTimeoutMs: 5000, ...options }).connect();
  teller.handle({ kind: "site", voterIds: null, isUnfit: false });
  const own = { historyTag: 7, offset: 50, linkUp: false, loading: false, ...facts };
  teller.handle({ kind: "replication", facts: { ...own, lastContactMs: teller.nowMs } });
  teller.hear(a, ping("ping"), { historyTag: heardTag });
  if (!isLinked) teller.hangUp(a);
  teller.handle({ kind: "absences", deaths: [death], silentNodeIds: [] });
  return teller;
}

function asCandidate(state) {
  const config = threePrimaries();
  const own = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
  return afterReport({ ...config, nodes: [own, ...config.nodes.slice(1, 3)] }, state);
}

const countRequests = (effects) =>
  logs(effects).filter((text) => /^Starting a fail/.test(text)).length;

test.each([
  ["accepts a replica with all writes", {}, {}, true],
  ["refuses a replica that lacks a byte", {}, { replicationOffset: 49 }, false],
  ["refuses another history", {}, { historyTag: 8, replicationOffset: 900 }, false],
  ["refuses after it has heard a later run", { heardTag: 8 }, {}, false],
  ["refuses while the primary is connected", { isLinked: true }, {}, false],
])("a voter %s", (_, state, header, isGranted) => {
  const request = { currentEpoch: 6, historyTag: 7, ...header };
  const teller = afterReport(threePrimaries(), state);
  const effects = teller.hear(replica, { type: "failoverAuthRequest" }, request);
  expect(kinds(effects).includes("send failoverAuthAck")).toBe(isGranted);
});

test.each([
  ["lacks a byte", { facts: { offset: 49 } }],
  ["is still executing the stream", { facts: { linkUp: true } }],
  ["may not take over", { options: { replicaNoFailover: true } }],
])("a replica that %s does not stand", (_, state) => {
  expect(countRequests(asCandidate(state).wait(1000))).toBe(0);
});

test("without votes, a replica asks again until the node timeout, and marks nobody as failed", () => {
  const teller = asCandidate();
  const effects = teller.wait(1000);
  expect(countRequests(effects)).toBe(3);
  expect(kinds(effects)).not.toContain("send fail");
  teller.wait(5000);
  expect(countRequests(teller.wait(20_000))).toBe(0);
});

test("unsuccessful attempts do not delay the election after the timeout", () => {
  const teller = asCandidate();
  teller.wait(4000);
  expect(countRequests(teller.hear(b, { type: "fail", nodeId: a }))).toBe(1);
});

test.each([
  [
    "one if its data would become too old",
    { facts: { offset: 49 }, options: { replicaValidityFactor: 1 } },
    false,
  ],
  ["one node timeout if the replica has all writes", {}, false],
  ["three node timeouts if it lacks a byte", { facts: { offset: 49 } }, true],
  [
    "one if old data is welcome",
    { facts: { offset: 49 }, options: { replicaValidityFactor: 0 } },
    false,
  ],
])("a dead primary is suspected after %s", (_, state, isAwaited) => {
  const teller = asCandidate(state);
  const isSuspectedAfter = (ms) => teller.wait(ms) && teller.core.queries.node(a).isSuspected;
  expect([5200, 9700, 200].map(isSuspectedAfter)).toEqual([!isAwaited, !isAwaited, true]);
});

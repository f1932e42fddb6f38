import { expect, test } from "bun:test";
import { obstacleTo } from "../../../../src/dashboard/action-plans.ts";
import { forecastOf } from "../../../../src/dashboard/page/actions/texts.ts";
import { adviceOf } from "../../../../src/deployment/findings/finding.ts";
import { judge } from "../../../../src/deployment/judge.ts";
import { isRecoverable } from "../../../../src/deployment/recoverable.ts";
import { changed, failedNode, sampleFleet } from "../../../support/dashboard/sample-fleets.ts";

const base = sampleFleet({ primaries: 1, replicas: 2 });
const ids = base.nodes.map(({ id }) => id);
const says = (state, more = {}) => ({
  facts: { durable: { state, memberIds: ids, currentIds: ids, trouble: "", ...more } },
});
const shard = (changes = {}) =>
  changed(
    { ...base, cluster: { ...base.cluster, replicasVote: true } },
    { 0: says("confirming"), 1: says("none"), 2: says("none"), ...changes },
  );

test.each([
  ["", {}],
  ["durable-stalled", { 0: says("waiting", { trouble: "slow disks" }) }],
  ["durable-tight", { 0: says("confirming", { currentIds: ids.slice(0, 2) }) }],
  ["durable-cramped", { 1: says("none", { missingDiskBytes: 1 }) }],
  ["durable-lacking", { 2: {} }],
])("the findings of a durable shard: %p", (codes, changes) => {
  expect(
    judge(shard(changes))
      .findings.map(({ code }) => code)
      .join(),
  ).toBe(codes);
});

test("advice and actions fit the mode", () => {
  const { address } = base.nodes[2];
  const alone = shard({ 0: failedNode, 1: failedNode });
  expect(adviceOf(judge(alone).findings[0])).toMatch(/atoll recover.*even confirmed writes/);
  expect(obstacleTo({ kind: "failover", replica: address, mode: "takeover" }, alone)).toContain(
    "majority",
  );
  expect(obstacleTo({ kind: "rebalance" }, shard())).toContain("one shard");
  expect(forecastOf({ kind: "remove-node", node: address }, shard()).warnings[0]).toContain(
    "can be lost",
  );
});

test("an idle primary without its replicas is down", () => {
  const fleetWith = (changes) => ({ ...shard(changes), isThorough: true });
  const silent = { facts: null, problem: { code: "silent", text: "no reply" } };
  const denied = { facts: null, problem: { code: "denied", text: "wrong password" } };
  const alone = fleetWith({ 1: silent, 2: silent });
  expect(judge(alone).verdict).toBe("down");
  expect(isRecoverable(alone, "down")).toBe(true);
  expect(judge(fleetWith({ 1: silent, 2: denied })).verdict).toBe("at-risk");
});

import { expect, test } from "bun:test";
import { obstacleTo } from "../../../../src/dashboard/action-plans.ts";
import { forecastOf } from "../../../../src/dashboard/page/actions/texts.ts";
import { confirmingOf } from "../../../../src/deployment/findings/durable.ts";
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

/** Two shards of three copies. The primaries are the nodes 0 and 1. */
function twoShards(second = {}, facts = {}) {
  const fleet = sampleFleet({ primaries: 2, replicas: 4 });
  const changes = fleet.nodes.map((_, index) => {
    const memberIds = fleet.nodes.filter((_, at) => at % 2 === index % 2).map(({ id }) => id);
    const own = { memberIds, currentIds: memberIds, waitUs: index, ...(index === 1 && second) };
    return { facts: { ...says(index < 2 ? "confirming" : "none", own).facts, ...facts } };
  });
  return changed(fleet, { ...changes });
}

const findingOf = (fleet, wanted) => judge(fleet).findings.find(({ code }) => code === wanted);

test("the totals cover all shards", () => {
  expect(confirmingOf(twoShards())).toEqual({ currentCount: 6, memberCount: 6, waitUs: 1 });
});

test("a shard that confirms does not hide one that is stalled", () => {
  const fleet = twoShards({ state: "refusing", trouble: "slow disks" });
  expect(confirmingOf(fleet)).toBeUndefined();
  expect(findingOf(fleet, "durable-stalled").text).toStartWith("No writes to some slots");
  expect(isRecoverable(fleet, "down")).toBe(true);
});

test("each shard is judged by its own copies", () => {
  const { nodes } = twoShards();
  const fleet = twoShards({ currentIds: [nodes[1].id, nodes[3].id] });
  expect(findingOf(fleet, "durable-tight").text).toContain("2 of 3 durable copies of 7001");
  const removal = { kind: "remove-node", node: nodes[3].address };
  expect(forecastOf(removal, fleet).warnings.join()).toContain("can be lost");
});

test("the slots of a durable site can move", () => {
  const fleet = twoShards({}, { keeper: { state: "healthy" } });
  expect(obstacleTo({ kind: "rebalance" }, fleet)).toContain("Nothing needs to move");
});

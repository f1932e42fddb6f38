import { expect, test } from "bun:test";
import { healthOf } from "../../../src/keeper/health.ts";
import { surveyOf, usual } from "./sites.ts";

function verdict(boxes, details = {}) {
  const { level, reason } = healthOf(surveyOf(boxes, details));
  return `${level}: ${reason}`;
}

const all = ["a0", "a1", "b0", "b1", "c0", "c1"];
const site = (changes = {}) => ({
  site: { hasVote: false, voterCount: 3, currentIds: all, ...changes },
});
const voter = site({ hasVote: true });
const boxVotes = { all: site(), "a:7000": voter, "b:7000": voter, "c:7000": voter };
const crowded = { a: "x z", b: "Y X", c: "Z y" };

test.each([
  ["three shards", usual, {}],
  ["two primaries on one box, if the boxes vote", crowded, { nodes: boxVotes }],
  ["one shard", { a: "X", b: "x", c: "x" }, { site: { shape: { shards: 1 } } }],
  ["two boxes and a witness", { a: "X y", b: "Y x", c: "witness -" }, {}],
  ["a further copy on its way", { ...usual, c: "Z y x?" }, {}],
  [
    "a witness with other users",
    { a: "X y", b: "Y x", c: "witness -" },
    { nodes: { all: { digests: { users: "1" } }, "c:7000": { digests: { users: "2" } } } },
  ],
])("healthy: %s", (_, boxes, details) => {
  expect(verdict(boxes, details)).toBe("healthy: ");
});

test.each([
  ["c does not answer", { a: "X Z", b: "Y x", c: "silent z y" }, {}],
  ["c does not answer", { ...usual, c: "silent Z y" }, { boxes: { a: { reachedIds: ["Z"] } } }],
  ["node b:7001 is down", { ...usual, b: "Y down" }, {}],
  ["b has a full disk", usual, { boxes: { b: { diskTrouble: "has a full disk" } } }],
  [
    "b has a clock that is not set",
    usual,
    { boxes: { b: { clockTrouble: "has a clock that is not set" } } },
  ],
  ["b is slow to answer", usual, { boxes: { b: { isStale: true } } }],
  ["the link between b and c is broken", usual, { boxes: { b: { silentIds: ["c"] } } }],
  ["the nodes of b do not reach c:7000", usual, { boxes: { b: { suspectedIds: ["Z"] } } }],
  ["the cluster is not ok for b:7001", usual, { nodes: { "b:7001": { isOk: false } } }],
  ["a:7000 lacks a replica", { ...usual, b: "Y -" }, {}],
  ["a:7000 lacks a replica", { a: "X z", b: "silent y x", b2: "- -", c: "Z Y" }, {}],
  ["a:7000 lacks a replica", { a: "X z x", b: "Y", c: "Z y" }, {}],
  [
    "b:7001 holds no current copy of a:7000",
    usual,
    { nodes: { "a:7000": site({ hasVote: true, currentIds: [] }) } },
  ],
  [
    "b:7001 holds no current copy of a:7000",
    { ...usual, b: "Y x?", c: "Z y x" },
    { overdue: ["b 7001"] },
  ],
  ["min-replicas-to-write would stop", usual, { nodes: { "b:7001": site({ replicasMin: 1 }) } }],
  [
    "b:7000 has reached maxclients",
    usual,
    { nodes: { "b:7000": { warning: "has reached maxclients" } } },
  ],
  ["cluster-replica-no-failover forbids", usual, { nodes: { "b:7001": { isBarred: true } } }],
  ["b:7001 has too little memory", usual, { nodes: { "b:7001": site({ refusal: "memory" }) } }],
  ["without b, too few votes would be left for a failover", crowded, {}],
  [
    "without a, too few votes would be left for a failover",
    usual,
    { nodes: { ...boxVotes, "c:7000": site() } },
  ],
  [
    "the site is set to --replicas 0",
    { a: "X", b: "Y", c: "Z" },
    { site: { shape: { replicas: 0 } } },
  ],
  [
    "c:7001 differs from a:7000 in users",
    usual,
    { nodes: { all: { digests: { users: "1" } }, "c:7001": { digests: { users: "2" } } } },
  ],
])("at risk: %s", (reason, boxes, details) => {
  expect(verdict(boxes, details)).toContain(reason);
  expect(verdict(boxes, details)).toStartWith("at-risk: ");
});

const stuck = { nodes: [], absent: [{ port: 7000, reason: "down", isBusy: true }] };

test.each([
  ["b:7000 cannot write its files", usual, { nodes: { "b:7000": site({ refusal: "disk" }) } }],
  ["b:7000 is full", usual, { nodes: { "b:7000": site({ refusal: "memory" }) } }],
  ["b:7000 holds writes back", usual, { nodes: { "b:7000": site({ refusal: "majority" }) } }],
  ["CLIENT UNPAUSE ends that", usual, { nodes: { "b:7000": site({ refusal: "pause" }) } }],
  [
    "stuck in a script; stop it with atoll cli -h c -p 7000 SCRIPT KILL",
    { ...usual, c: "Z y" },
    {
      boxes: { c: stuck },
      overdue: ["election"],
    },
  ],
  [
    "stuck in a script; stop it with atoll cli -h b -p 7000 SCRIPT KILL",
    usual,
    { boxes: { b: stuck, c: stuck }, overdue: ["election"] },
  ],
  [
    "have no primary",
    { a: "X z", b: "Y x", c: "Z y", d: "silent W", e: "w" },
    { boxes: { c: stuck } },
  ],
  ["b:7000 takes no writes until", usual, { nodes: { "b:7000": { isOk: false } } }],
  ["the slots [10923-16383] have no primary", { ...usual, c: "silent Z y" }, {}],
  [
    "this box takes no writes without the majority",
    { a: "X z", b: "silent Y x", c: "silent Z y" },
    {},
  ],
  [
    "the site is being created",
    { a: "- -", b: "- -", c: "- -" },
    { site: { wasWhole: false }, nodes: { all: { isOk: false } } },
  ],
])("down: %s", (reason, boxes, details) => {
  expect(verdict(boxes, details)).toContain(reason);
  expect(verdict(boxes, details)).toStartWith("down: ");
});

test("many reasons are counted", () => {
  const ill = { diskTrouble: "has a full disk", clockTrouble: "has a clock that is not set" };
  expect(verdict(usual, { boxes: { a: ill, b: ill, c: ill } })).toMatch(/; and \d+ more$/);
});

test("a link is not blamed at once for a box that another has only not missed yet", () => {
  const boxes = { ...usual, c: "silent Z y" };
  const details = { boxes: { b: { silentIds: [] } } };
  expect(verdict(boxes, details)).not.toContain("link");
  expect(verdict(boxes, { ...details, overdue: ["cut"] })).toContain(
    "the link between a and c is broken",
  );
});

test("an idle durable primary is down when most of its copies are known to be lost", () => {
  const memberIds = ["X", "b0", "c0"];
  const durable = { state: "confirming", memberIds, currentIds: memberIds, trouble: "" };
  const of = (others, suspectedIds) =>
    verdict(
      { a: "X", b: others, c: others },
      { nodes: { all: { durable } }, boxes: { a: { suspectedIds } } },
    );
  expect(of("silent x", ["b0", "c0"])).toMatch(/^down: .*cannot confirm writes.*atoll recover/);
  expect(of("down", [])).toMatch(/^down: .*too few of its replicas answer$/);
  // The nodes of a box whose process has died may still confirm writes.
  expect(of("silent x", ["b0"])).toStartWith("at-risk");
});

test("no recovery is advised while a primary of a silent box is still reached", () => {
  const of = (reachedIds) =>
    verdict(
      { a: "X z", b: "silent Y x", c: "silent Z y" },
      { boxes: { a: { reachedIds } }, nodes: { all: { isOk: false } } },
    );
  expect(of(["X"])).toMatch(/^down: .*atoll recover/);
  expect(of(["X", "Y"])).toMatch(/^down: .*repair the network$/);
});

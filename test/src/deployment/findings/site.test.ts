import { expect, test } from "bun:test";
import { headlineOf, judge } from "../../../../src/deployment/judge.ts";
import {
  changed,
  failedNode,
  judged,
  sampleFleet,
  silentNode,
} from "../../../support/dashboard/sample-fleets.ts";

const boxes = sampleFleet({ machines: [1, 2, 3, 2, 3, 1] });
const crowded = sampleFleet({ machines: [1, 1, 3, 2, 3, 2] });
const twoLost = changed(crowded, { 0: failedNode, 1: failedNode });
const cut = changed(boxes, { 3: { facts: { link: { state: "down", lagBytes: null } } } });
const memory = (memoryBytes) =>
  changed(boxes, { 1: { facts: { memoryBytes, ceilingBytes: 100 } } });
const [healthy, atRisk, down] = ["healthy", "at risk", "down"].map((it) => `The site is ${it}.`);

test.each([
  ["a healthy site", judged(boxes, "healthy"), healthy, ""],
  ["two of three primaries on one box", judged(crowded, "healthy"), healthy, ""],
  ["two shards", judged(sampleFleet({ primaries: 2 }), "healthy"), healthy, ""],
  ["a risk that only the boxes see", judged(boxes, "at-risk"), atRisk, "site-at-risk"],
  ["a keeper that waits", judged(boxes, "at-risk", "", "waiting"), atRisk, "site-at-risk"],
  ["no replicas", judged(sampleFleet({ replicas: 0 }), "at-risk"), atRisk, "site-at-risk"],
  ["a copy without a link", judged(cut, "at-risk"), atRisk, "site-at-risk"],
  ["a spare copy without a link", judged(cut, "healthy"), healthy, "link-down"],
  ["a box with two primaries fails", judged(twoLost, "at-risk"), atRisk, "site-at-risk lost-nodes"],
  ["nobody takes over", judged(twoLost, "down"), down, "site-down"],
  ["a slow answer", judged(changed(boxes, { 1: silentNode }), "healthy"), healthy, "lost-nodes"],
  ["a pause", judged(boxes, "healthy", "", "paused"), healthy, "keeper-paused"],
  ["little memory", judged(memory(95), "healthy"), healthy, "memory-high"],
  ["hardly any memory", judged(memory(99), "at-risk"), atRisk, "site-at-risk memory-full"],
  ["no memory", judged(memory(100), "down"), down, "site-down"],
  ["no memory, and no word of it", judged(memory(100), "healthy"), healthy, "memory-full"],
])("%s", (_, fleet, headline, codes) => {
  const findings = judge(fleet).findings;
  expect(headlineOf(fleet, findings).text).toStartWith(headline);
  expect(findings.map(({ code }) => code).join(" ")).toBe(codes);
});

test("the verdict has its reason, and marks the nodes that need attention", () => {
  const [verdict] = judge(judged(cut, "at-risk", "a `copy` is behind")).findings;
  expect(verdict).toMatchObject({
    severity: "warning",
    reason: "a `copy` is behind",
    nodes: [cut.nodes[3].address],
  });
  expect(judge(judged(twoLost, "down")).findings[0].severity).toBe("bad");
});

test.each(["healthy", "at-risk", "down"])("no finding changes the verdict %s", (level) => {
  for (const fleet of [changed(boxes, { 1: silentNode }), memory(100), twoLost, cut])
    for (const state of ["idle", "absent"])
      expect(judge({ ...judged(fleet, level, "", state), isThorough: true }).verdict).toBe(level);
});

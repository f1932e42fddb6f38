import { expect, test } from "bun:test";
import { adviceOf } from "../../../src/deployment/findings/finding.ts";
import { judge, reassuranceOf } from "../../../src/deployment/judge.ts";
import { changed, failedNode, sampleFleet } from "../../support/dashboard/sample-fleets.ts";

test("the worst comes first, and 100 nodes give few lines", () => {
  const changes = { 0: { facts: { version: "2" } }, 49: failedNode };
  for (let index = 50; index < 100; index++) changes[index] = failedNode;
  const findings = judge(changed(sampleFleet({ primaries: 50 }), changes)).findings;
  expect(findings.map(({ severity, nodes }) => `${severity} ${nodes.length}`)).toEqual([
    "bad 1",
    "warning 50",
    "warning 49",
    "remark 100",
  ]);
});

test("a failure comes before the crowding of voters", () => {
  const fleet = changed(sampleFleet({ machines: [1, 1, 2, 2, 2, 1] }), { 5: failedNode });
  expect(judge(fleet).findings.map(({ code }) => code)).toEqual([
    "failed",
    "crowded-votes",
    "no-replica",
  ]);
});

test("a fleet that the user cannot see is not judged", () => {
  const fleet = sampleFleet();
  expect(
    judge({ ...fleet, nodes: fleet.nodes.slice(0, 1), missingRight: "INFO" }).findings,
  ).toEqual([]);
});

test.each([
  [{}, "3 primaries serve all 16,384 slots, and 3 replicas are in sync."],
  [{ kind: "servers", replicas: 0 }, "The server is up."],
  [{ kind: "servers" }, "The primary is up, and 1 replica is in sync."],
  [{ kind: "sentinel", primaries: 2 }, "2 monitored primaries are up, and 2 replicas are in sync."],
  [{ kind: "sentinel", primaries: 0 }, "This sentinel monitors nothing yet."],
])("why all is well with %j", (shape, text) => {
  expect(reassuranceOf(sampleFleet(shape))).toBe(text);
});

test.each([
  [
    { 0: failedNode, 1: { facts: { link: { state: "down" } } } },
    /^down lost-stuck: .*do not start a primary/,
  ],
  [
    { 0: { facts: null, problem: { code: "silent", text: "Busy", obstacle: "script" } } },
    /^down silent-primary: Busy/,
  ],
  [{ 0: { facts: { evicts: true, ceilingBytes: 1, keys: [] } } }, /^down memory-full: Raise/],
  [{ 1: { facts: { keys: [] } } }, /^at-risk missing-keys/],
])("a primary with a replica: %j", (changes, outline) => {
  const { verdict, findings } = judge(changed(sampleFleet({ kind: "servers" }), changes));
  expect(`${verdict} ${findings[0]?.code}: ${adviceOf(findings[0])}`).toMatch(outline);
});

test("no promotion is advised behind the back of sentinels that could not be asked", () => {
  const lost = changed(sampleFleet({ kind: "servers" }), {
    0: failedNode,
    1: { facts: { link: { state: "down" } } },
  });
  const advice = (fleet) => judge(fleet).findings.map(adviceOf).join();
  expect(advice(lost)).toContain("REPLICAOF");
  expect(advice({ ...lost, sentinelProblem: { code: "silent", text: "no route" } })).not.toContain(
    "REPLICAOF",
  );
});

import { expect, test } from "bun:test";
import { readingOf } from "../../../../src/cli/up/probe.ts";
import { summarize } from "../../../../src/cli/up/summary.ts";

const layout = { nodes: 6, replicas: 2, port: 1, host: "::1", formed: true, sentinel: true };
const read = (info) => ({ ...readingOf(info, ""), operationsPerSecond: 0 });
const primary = read("role:master");
const replica = read("role:slave\r\nmaster_link_status:up");
const sentinel = (port = 1, known = 3, tilt = 0) =>
  read(
    `sentinel_masters:1\r\nsentinel_tilt:${tilt}\r\n` +
      `master0:name=mymaster,status=ok,address=::1:${port},slaves=2,sentinels=${known}`,
  );
const healthy = [primary, replica, replica, sentinel(), sentinel(), sentinel()];

test.each([
  [{}, "ok | primary ::1:1, 2 replicas, 3 sentinels"],
  [{ 5: undefined }, "ok | primary ::1:1, 2 replicas, 2 sentinels, 1 down"],
  [{ 1: read("role:slave") }, "ok | primary ::1:1, 2 replicas (1 not in sync)"],
  [{ 4: sentinel(1, 3, 1), 5: undefined }, "unprotected"],
  [{ 5: sentinel(1, 1) }, "unprotected"],
  [{ 1: undefined, 2: undefined }, "unprotected"],
  [{ 5: sentinel(2) }, "inconsistent"],
  [{ 1: primary }, "inconsistent"],
  [{ 0: undefined }, "down"],
])("the state of a Sentinel setup: %#", (changes, text) => {
  const { health, isOk } = summarize(layout, Object.assign([...healthy], changes));
  expect(health).toStartWith(`mymaster ${text}`);
  expect(isOk).toBe(Object.keys(changes).length === 0);
});

test("a replica whose link seems up is not in sync if the report has found it cut off", () => {
  const report = {
    verdict: "at-risk",
    fleet: { nodes: [{ address: "[::1]:2", isCutOff: true, facts: null }] },
  };
  expect(summarize(layout, healthy, report).health).toContain("2 replicas (1 not in sync)");
});

import { expect, test } from "bun:test";
import { reasonText } from "../../../src/deployment/sites/reasons.ts";
import { cause } from "../../../src/health/cause.ts";
import { uplinkCauses } from "../../../src/health/table/uplink-causes.ts";
import { recordedCode, uplinkDetails } from "../../../src/health/uplink.ts";
import { explainedBy, explanationText } from "../../../src/health/uplink-text.ts";
import { checkedCauses } from "../../../src/health/wire.ts";
import { entryRemedies } from "../../../src/uplink/large-entry.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";

const codeOf = (code, state = "failing") => recordedCode(statusOf(state, { causes: [{ code }] }));

test("a centre gets exactly the codes that the previous release knows, and can explain them", () => {
  const released =
    `site-unreadable key-unreadable site-read-only centre-full centre-denies centre-evicts centre-refuses
    wrong-type shared-prefix renumbered outbox shrinking unread retention-denied no-match other
    box-clock retention-ahead retention-lacks-clock`.split(/\s+/);
  expect(new Set(Object.keys(uplinkCauses).map((code) => codeOf(code)))).toEqual(
    new Set([...released, ""]),
  );
  expect([...released, "outbox-unsafe"].filter((code) => reasonText(code) === code)).toEqual([]);
});

test.each([
  ["prefix-outranked", "failing", "shared-prefix"],
  ["entry-without-room", "failing", "centre-full"],
  ["centre-unreachable", "failing", "other"],
  ["outbox-held", "current", "outbox"],
  ["outbox-lacks-groups", "behind", "outbox"],
  ["record-refused", "current", ""],
  ["uplink-stopped", "stopped", ""],
])("%s in the state %s is recorded as %p", (code, state, recorded) => {
  expect(codeOf(code, state)).toBe(recorded);
});

test("a report fits the limits of boxes and nodes, and never has a part of a command", () => {
  for (let length = 1; length < 3000; length += 7) {
    const subject = "k".repeat(length);
    const found = cause("entry-without-room", { subject }, ...entryRemedies(subject, "1-0"));
    const status = statusOf("failing", explainedBy([found]));
    expect(status.reason.length).toBeLessThanOrEqual(500);
    expect(JSON.stringify(status).length).toBeLessThan(4096);
    expect(checkedCauses(status.causes)).toEqual(status.causes);
    expect(status.reason).toMatch(/(?:intervals|arguments\)|1-0 at the site|this report)$/);
    const text = explanationText(status);
    const hasCommand = text.includes(`XDEL ${subject} 1-0`);
    expect(hasCommand || length > 900).toBe(true);
    expect(text.includes("see entry-without-room in the manual")).toBe(!hasCommand);
  }
});

test("the dashboard's text leaves out the state", () => {
  expect(uplinkDetails(statusOf("current"))).toBe("2 keys");
  expect(uplinkDetails(statusOf("offline", { reason: "cut" }))).toBe("for 0 s: cut; 2 keys");
});

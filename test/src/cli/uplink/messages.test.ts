import { expect, test } from "bun:test";
import { reasons } from "../../../../src/cli/uplink/messages.ts";
import { uplinkReasonCode } from "../../../../src/deployment/sites/reasons.ts";

test.each([
  ["shrinking", reasons.shrinking],
  ["retention-denied", reasons.retentionDenied],
  ["unread", reasons.unread],
  ["outbox", reasons.heldBack("atoll-outbox:former:")],
  ["outbox", reasons.lacksGroups],
])("the list of sites gets the code %s for its warning", (code, reason) => {
  expect(uplinkReasonCode({ state: "current", reason })).toBe(code);
});

import { expect, test } from "bun:test";
import { describeNode, ManagedNode, slotsText } from "../../../src/remote/managed-node.ts";

test("slots are sorted by number and joined to ranges", () => {
  expect(slotsText([100, 9, 10, 11, 2])).toBe("[2],[9-11],[100]");
});

test("a primary is described with its replicas, a replica with its primary", () => {
  const node = new ManagedNode("10.0.0.1", 7000);
  Object.assign(node, {
    id: "abc",
    flags: ["myself", "master"],
    slots: new Set([0, 1]),
    replicaCount: 2,
  });
  expect(describeNode(node)).toBe(
    "M: abc 10.0.0.1:7000\n   slots:[0-1] (2 slots) master\n   2 additional replica(s)\n",
  );
  Object.assign(node, { flags: ["slave"], slots: new Set(), primaryId: "def" });
  expect(describeNode(node)).toBe(
    "S: abc 10.0.0.1:7000\n   slots: (0 slots) slave\n   replicates def\n",
  );
});

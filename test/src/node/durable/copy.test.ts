import { expect, test } from "bun:test";
import { DurableCopy } from "../../../../src/node/durable/copy.ts";

test("the acknowledgement of a refused box's node does not count", () => {
  // The older node was heard before its box was refused.
  const counted = new Set(["older"]);
  const copy = new DurableCopy({
    core: {
      onAcknowledged: (nodeId) => counted.add(nodeId),
      onUnlinked: (nodeId) => counted.delete(nodeId),
    },
    isRefused: (nodeId) => nodeId === "older",
    onProgress() {},
  });
  for (const nodeId of ["older", "newer"])
    copy.onEffect({ kind: "memberSynced", nodeId, term: 1, offset: 10 });
  expect([...counted]).toEqual(["newer"]);
});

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

test("only the first acknowledgement of an offset promises the leader a lease", () => {
  const core = { stream: { term: 1, start: 0 }, hardState: { term: 1 }, acknowledged: () => 10 };
  const sent = { acknowledgements: 0, promises: 0 };
  const copy = new DurableCopy({
    core,
    replication: { linkUp: true },
    replicate: ({ kind }) =>
      Object.assign(sent, { acknowledgements: sent.acknowledgements + Number(kind === "held") }),
    onAcknowledging: () => sent.promises++,
    syncSoon() {},
  });
  copy.follow("none");
  copy.follow("none");
  expect(sent).toEqual({ acknowledgements: 2, promises: 1 });
  core.acknowledged = () => 20;
  copy.follow("none");
  core.stream = { term: 1, start: 5 };
  copy.follow("none");
  expect(sent.promises).toBe(3);
});

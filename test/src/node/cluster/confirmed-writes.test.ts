import { expect, test } from "bun:test";
import { guardConfirmedWrites } from "../../../../src/node/cluster/confirmed-writes.ts";
import { ReplyBarrier } from "../../../../src/node/journal/reply-barrier.ts";

/** `unsent` has the bytes that wait in the socket of each replica. */
function primary({ unsent = [0], bufferBytes = 0, hasFailed = false, durable, isReplica } = {}) {
  const steps = [];
  const barrier = new ReplyBarrier({}, {}, () => {});
  const replication = {
    isReplica,
    replicationId: "0000000a".padEnd(40, "f"),
    streamOffset: 5,
    sendStream: () => steps.push("send"),
    servedDescriptors: () => [...unsent.keys()],
  };
  const writer = { bufferBytes, hasFailed, writeHeld: () => steps.push("write") };
  const node = { journal: { barrier }, replication, appendOnly: { writer } };
  const core = { queries: { siteFacts: { currentIds: unsent.map(String) } } };
  const page = { confirm: (tag, offset) => steps.push(`${tag}:${offset}`) };
  guardConfirmedWrites({ node, durable, core }, page, (descriptor) => unsent[descriptor]);
  return { barrier, replication, steps };
}

test.each([
  ["nothing buffered", { unsent: [9] }, ["send", "10:5"]],
  ["buffered writes that one replica gets", { bufferBytes: 1, unsent: [9, 0] }, ["send", "10:5"]],
  [
    "buffered writes and a stalled link",
    { bufferBytes: 1, unsent: [9] },
    ["send", "write", "10:5"],
  ],
  ["buffered writes and no replica", { bufferBytes: 1, unsent: [] }, ["send", "10:5"]],
  ["a full disk", { bufferBytes: 1, unsent: [9], hasFailed: true }, ["send", "10:5"]],
  ["the durable mode", { bufferBytes: 1, unsent: [9], durable: {} }, ["10:5"]],
  ["the role of a replica", { isReplica: true }, []],
])("what precedes a reply with %s", (_, state, expected) => {
  const { barrier, steps } = primary(state);
  barrier.pass();
  barrier.pass();
  expect(steps).toEqual(expected);
});

test("only replies record the offset, also without a file and in a new history", () => {
  const { barrier, replication, steps } = primary();
  barrier.setHasFile(false);
  barrier.passStream();
  expect(steps).toEqual([]);
  barrier.pass();
  replication.replicationId = "0".repeat(40);
  barrier.pass();
  expect(steps).toEqual(["send", "10:5", "send", "1:5"]);
});

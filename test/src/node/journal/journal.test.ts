import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { bareNode, linkClient } from "../../../support/servers/bare-node.ts";

/** Returns a reader, and the keys or channels that it has seen. */
function reader(): { names: string[]; onJournal(bytes: Uint8Array): void } {
  const names: string[] = [];
  return {
    names,
    onJournal: (bytes) => void names.push(...(latin1Text(bytes).match(/name\d/g) ?? [])),
  };
}

test("the engine writes the journal only while somebody reads it", () => {
  const node = bareNode();
  const { say } = linkClient(node);
  const isWritten = (): boolean => say("SET k v") === "+OK\r\n" && node.engine.journal.length > 0;
  expect(isWritten()).toBe(false);
  node.journal.setFile(reader());
  node.journal.setFeedsReplicas(true);
  node.journal.setFile(undefined);
  expect(isWritten()).toBe(true);
  node.journal.setFeedsReplicas(false);
  expect(isWritten()).toBe(false);
});

test("the file gets the writes between its beginning and its end, and nothing that is only for replicas", () => {
  const node = bareNode();
  const { journal } = node;
  const { say } = linkClient(node);
  const stream = reader();
  const file = reader();
  journal.streamTo({ ...journal.stream, ...stream });
  journal.setFeedsReplicas(true);
  say("SET name1 v");
  journal.setFile(file);
  say("SET name2 v");
  journal.sendToReplicas(0, latin1("*3\r\n$7\r\nPUBLISH\r\n$5\r\nname3\r\n$1\r\nm\r\n"));
  say("SET name4 v");
  journal.setFile(undefined);
  say("SET name5 v");
  journal.take();
  expect(file.names).toEqual(["name2", "name4"]);
  expect(stream.names).toEqual(["name1", "name2", "name3", "name4", "name5"]);
});

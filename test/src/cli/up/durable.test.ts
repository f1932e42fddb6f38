/** When `atoll durable` regards the switch as finished. */
import { expect, test } from "bun:test";
import { isConfirming } from "../../../../src/cli/up/durable.ts";

function shard(id, first, last, state = "confirming", currentIds = [id, `${id}2`]) {
  return [
    { id, slots: [{ first, last }], durable: { state, currentIds } },
    { id: `${id}2`, primaryId: id, slots: [], durable: { state: "none", currentIds: [] } },
  ];
}

test.each([
  ["confirms on both disks", shard("b", 100, 16_383), true],
  ["is still electing", shard("b", 100, 16_383, "waiting"), false],
  ["does not count its replica yet", shard("b", 100, 16_383, "confirming", ["b"]), false],
  ["does not answer", [], false],
])("the end of the switch, if the second shard %s", (_, nodes, isDone) => {
  expect(isConfirming({ boxes: [{ nodes: shard("a", 0, 99) }, { nodes }] })).toBe(isDone);
});

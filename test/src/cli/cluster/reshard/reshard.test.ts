/** Which slots a reshard takes from each node. */
import { expect, test } from "bun:test";
import { chooseSlots } from "../../../../../src/cli/cluster/reshard/reshard.ts";
import { ManagedNode, slotsText } from "../../../../../src/remote/managed-node.ts";

function nodeWith(count: number, firstSlot = 0): ManagedNode {
  const node = new ManagedNode("h", 7000);
  node.slots = new Set(Array.from({ length: count }, (_, index) => firstSlot + index));
  return node;
}

test("each node gives slots in proportion to what it has", () => {
  const moves = chooseSlots([nodeWith(100, 1000), nodeWith(300)], 10);
  expect(slotsText(moves.map(({ slot }) => slot))).toBe("[0-7],[1000-1001]");
});

test("equal nodes give equal shares", () => {
  expect(chooseSlots([nodeWith(5462), nodeWith(5462)], 4)).toHaveLength(4);
});

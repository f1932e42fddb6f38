import { expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../../../src/base/redis/hash-slot.ts";
import { countPrimaries, planSlots } from "../../../../../src/cli/cluster/members/formation.ts";
import { slotsText } from "../../../../../src/remote/managed-node.ts";
import { ScriptedTool } from "../../../../support/tools/scripted-tool.ts";

function sharesOf(primaryCount: number): Set<number>[] {
  const tool = new ScriptedTool(primaryCount);
  planSlots(tool, tool.nodes);
  return tool.nodes.map(({ slots }) => slots);
}

test("primaries get the same slots as from redis-cli", () => {
  expect(sharesOf(3).map(slotsText).join("")).toBe("[0-5460][5461-10922][10923-16383]");
  expect(sharesOf(5).map(slotsText).join("")).toBe(
    "[0-3276][3277-6553][6554-9829][9830-13106][13107-16383]",
  );
});

test("for every cluster size, each slot has one owner and each primary has slots", () => {
  for (let count = 3; count <= 100; count++) {
    const shares = sharesOf(count);
    const slots = shares.flatMap((share) => [...share]);
    expect(slots.length).toBe(SLOT_COUNT);
    expect(slots.every((slot, at) => slot === at)).toBe(true);
    expect(shares.every(({ size }) => size > 0)).toBe(true);
  }
});

test("remaining nodes become additional replicas", () => {
  expect([6, 7, 8].map((nodes) => countPrimaries(nodes, 1))).toEqual([3, 3, 4]);
});

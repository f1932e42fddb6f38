import { expect, test } from "bun:test";
import {
  centreOf,
  gridOf,
  labelsOn,
  slotAfter,
  slotAt,
} from "../../../../../src/dashboard/page/slots/grid.ts";
import { pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

test("at any width and pixel ratio the cells are whole pixels, fill the width, and are found again", () => {
  for (const width of [260, 317, 640, 906, 2000]) {
    for (const ratio of [0.67, 1, 1.25, 1.5, 2, 2.625, 3]) {
      const grid = gridOf(width, ratio);
      const { cell, columns, rows } = grid;
      expect([cell % 1, Math.floor((width * ratio - columns * cell) / cell)]).toEqual([0, 0]);
      expect(columns * rows).toBeGreaterThanOrEqual(16_384);
      for (const slot of [0, columns - 1, columns, 9001, 16_383])
        expect(slotAt(grid, centreOf(grid, slot))).toBe(slot);
      expect([slotAt(grid, [-5, -5]), slotAt(grid, [1e4, 1e4])]).toEqual([0, 16_383]);
    }
  }
});

test("a marked slot nearby is preferred", () => {
  const grid = gridOf(900, 1);
  expect([1001, 1005].map((slot) => slotAt(grid, centreOf(grid, slot), [1000], 7))).toEqual([
    1000, 1005,
  ]);
});

test("keys move by a cell or a row, and stop at the edges", () => {
  const grid = gridOf(900, 1);
  const after = (slot, ...keys) => keys.map((key) => slotAfter(grid, slot, key));
  expect(after(0, "ArrowLeft", "ArrowUp", "ArrowRight", "ArrowDown")).toEqual([0, 0, 1, 180]);
  expect(after(16_380, "ArrowDown", "Home", "End", "Tab")).toEqual([16_380, 0, 16_383, undefined]);
  expect(after(undefined, "ArrowDown")).toEqual([0]);
});

test.each([3, 50])("each of %d owners has a label, and none covers another", (count) => {
  const firstOf = (at) => Math.round((at * 16_384) / count);
  const owners = Array.from({ length: count }, (_, at) => ({
    node: pretendedNode(7000 + at, undefined, { slots: [[firstOf(at), firstOf(at + 1) - 1]] }),
  }));
  const grid = gridOf(906, 1);
  const labels = labelsOn(grid, owners);
  expect(labels.length).toBe(count);
  labels.forEach(({ x, y }, at) => {
    const covering = labels.filter((it) => Math.abs(it.x - x) < 44 && Math.abs(it.y - y) < 17);
    expect(covering.length).toBe(1);
    expect(slotAt(grid, [x, y])).toBeWithin(firstOf(at), firstOf(at + 1));
  });
});

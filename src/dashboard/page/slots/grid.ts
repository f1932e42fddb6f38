/**
 * Computes the position of each slot on the slot map. Lengths are whole device pixels, so that all cells are sharp and
 * of equal size.
 */
import { allSlotCount } from "../../../deployment/findings/finding.ts";
import type { Owner } from "./owners.ts";

export interface Grid {
  /** Pixels of the device for one of CSS. */
  readonly ratio: number;
  /** The distance from one cell to the next, including the gap. */
  readonly cell: number;
  readonly gap: number;
  readonly columns: number;
  readonly rows: number;
}

/** In pixels of CSS. The height follows the width, and is near this. */
const usualHeight = 400;

export function gridOf(cssWidth: number, ratio: number): Grid {
  const cell = Math.max(1, Math.round(Math.sqrt((cssWidth * usualHeight) / allSlotCount) * ratio));
  const columns = Math.max(1, Math.floor((cssWidth * ratio) / cell));
  const gap = cell < 5 ? 0 : Math.round(cell / 7);
  return { ratio, cell, gap, columns, rows: Math.ceil(allSlotCount / columns) };
}

/** In pixels of CSS. */
export function centreOf(
  { cell, gap, columns, ratio }: Grid,
  slot: number,
): [x: number, y: number] {
  const along = (index: number): number => (index * cell + (cell - gap) / 2) / ratio;
  return [along(slot % columns), along(Math.floor(slot / columns))];
}

/** Returns the slot at a point in pixels of CSS; but one of `marked` if it is within `reach`, for cells are tiny. */
export function slotAt(
  grid: Grid,
  [x, y]: readonly [number, number],
  marked: readonly number[] = [],
  reach = 0,
): number {
  const distanceTo = (slot: number): number => {
    const [left, top] = centreOf(grid, slot);
    return Math.hypot(left - x, top - y);
  };
  const near = marked.filter((slot) => distanceTo(slot) <= reach);
  const index = (at: number, count: number): number =>
    Math.min(count - 1, Math.max(0, Math.floor((at * grid.ratio) / grid.cell)));
  return (
    near.sort((left, right) => distanceTo(left) - distanceTo(right))[0] ??
    Math.min(allSlotCount - 1, index(y, grid.rows) * grid.columns + index(x, grid.columns))
  );
}

/** Returns the slot after a key was pressed; undefined for other keys. */
export function slotAfter({ columns }: Grid, slot: number | undefined, key: string) {
  const steps: Record<string, number> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    ArrowUp: -columns,
    ArrowDown: columns,
    PageUp: -10 * columns,
    PageDown: 10 * columns,
  };
  if (key === "End") return allSlotCount - 1;
  if (key === "Home") return 0;
  const step = steps[key];
  if (step === undefined) return undefined;
  if (slot === undefined) return 0;
  return slot + step >= 0 && slot + step < allSlotCount ? slot + step : slot;
}

export interface Label {
  readonly text: string;
  readonly colour: string;
  readonly x: number;
  readonly y: number;
}

/** In pixels of CSS, as `slots.css` makes them. */
const labelHeight = 18;
const widthOf = (text: string): number => 14 + 7.5 * text.length;

/** Names each owner in its longest range, unless that is shorter than a row, or other labels are in the way. */
export function labelsOn(grid: Grid, owners: readonly Owner[]): Label[] {
  const { columns, rows, cell, ratio } = grid;
  const width = (columns * cell) / ratio;
  const height = (rows * cell) / ratio;
  const labels: Label[] = [];
  for (const [at, { node, colour }] of owners.entries()) {
    const [first, last] = node.slots.reduce((a, b) => (b[1] - b[0] > a[1] - a[0] ? b : a));
    const text = node.label;
    const fits = ({ x, y }: Label): boolean =>
      Math.min(x, width - x) >= widthOf(text) / 2 &&
      labels.every(
        (other) =>
          Math.abs(other.y - y) >= labelHeight ||
          Math.abs(other.x - x) >= (widthOf(other.text) + widthOf(text)) / 2,
      );
    // The labels of thin bands form stairs.
    const isThin = (((last - first) / columns) * cell) / ratio < labelHeight;
    const parts = isThin
      ? [0, 1, 2, 3, 4].map((step) => 0.1 + ((at + step) % 5) / 5)
      : [0.5, 0.2, 0.8];
    const candidates = parts.map((part) => {
      const column = Math.floor(part * columns);
      const row = Math.round(((first + last) / 2 - column) / columns);
      const [x, y] = centreOf(grid, row * columns + column);
      return {
        text,
        colour,
        x,
        y: Math.min(height - labelHeight / 2, Math.max(labelHeight / 2, y)),
      };
    });
    const label = last - first >= columns ? candidates.find(fits) : undefined;
    if (label !== undefined) labels.push(label);
  }
  return labels;
}

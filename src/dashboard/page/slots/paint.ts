/** Draws the slot map on a canvas. */
import { allSlotCount } from "../../../deployment/findings/finding.ts";
import { isSilent } from "../data/inquiry.ts";
import { centreOf, type Grid } from "./grid.ts";
import type { Owner, Ownership } from "./owners.ts";
import { outlierStep, type Scale, stepOf } from "./scale.ts";

export interface Picture {
  readonly ownership: Ownership;
  /** Undefined for the colours of the owners. */
  readonly scale: Scale | undefined;
  /** The slots of all other owners are faded. */
  readonly only: Owner | undefined;
}

/** One cell is easy to miss, so these get a ring. */
export function outliersOf({ scale }: Picture): number[] {
  return scale?.top.filter((slot) => stepOf(scale, slot) === outlierStep) ?? [];
}

/** Trouble has stripes and missing figures have dots, so that neither depends on colour. */
function colourOf({ ownership, scale }: Picture, slot: number, x: number, y: number): string {
  const owner = ownership.bySlot[slot];
  if (owner === undefined) return (x + y) % 2 === 0 ? "--bad" : "--bad-soft";
  if (isSilent(owner.node)) return (x + y) % 5 === 0 ? "--bad" : "--bad-soft";
  if (scale === undefined) return owner.colour;
  const step = stepOf(scale, slot);
  if (step !== undefined) return `--slots-step-${step}`;
  return x % 2 === 0 && y % 2 === 0 ? "--line" : "--surface";
}

export function paint(canvas: HTMLCanvasElement, grid: Grid, picture: Picture): void {
  const { cell, gap, columns, rows, ratio } = grid;
  const { bySlot, moves } = picture.ownership;
  canvas.width = columns * cell;
  canvas.height = rows * cell;
  const context = canvas.getContext("2d");
  if (context === null) return;
  const style = getComputedStyle(canvas);
  const fill = (slot: number, left: number, top: number, width: number, height: number): void => {
    const x = (slot % columns) * cell;
    const y = Math.floor(slot / columns) * cell;
    context.fillRect(x + left, y + top, width, height);
  };
  // Neighbours of one colour and owner are drawn as one bar, and the gaps are cut afterwards.
  const bars = new Map<string, { first: number; count: number }[]>();
  let last = { colour: "", bar: { first: 0, count: 0 } };
  for (let slot = 0; slot < allSlotCount; slot++) {
    const x = slot % columns;
    const colour = colourOf(picture, slot, x, Math.floor(slot / columns));
    if (x === 0 || colour !== last.colour || bySlot[slot] !== bySlot[slot - 1]) {
      last = { colour, bar: { first: slot, count: 0 } };
      (bars.get(colour) ?? bars.set(colour, []).get(colour)!).push(last.bar);
    }
    last.bar.count++;
  }
  for (const [colour, some] of bars) {
    context.fillStyle = style.getPropertyValue(colour);
    // The colours of curves are too loud for large areas.
    const alpha = colour.startsWith("--series") ? 0.6 : 1;
    for (const { first, count } of some) {
      context.globalAlpha =
        picture.only === undefined ? alpha : picture.only === bySlot[first] ? 1 : 0.15;
      fill(first, 0, 0, count * cell, cell - gap);
    }
  }
  for (let x = 1; x <= columns; x++) context.clearRect(x * cell - gap, 0, gap, canvas.height);

  const line = Math.max(1, gap);
  context.globalAlpha = 0.4;
  context.fillStyle = style.getPropertyValue("--text");
  for (let slot = 1; slot < allSlotCount; slot++) {
    if (slot >= columns && bySlot[slot] !== bySlot[slot - columns])
      fill(slot, 0, -line, cell, line);
    if (bySlot[slot] !== bySlot[slot - 1]) fill(slot, -line, 0, line, cell);
  }

  context.globalAlpha = 1;
  context.scale(ratio, ratio);
  context.lineWidth = 1.5;
  context.strokeStyle = style.getPropertyValue(`--slots-step-${outlierStep}`);
  for (const slot of outliersOf(picture)) {
    context.beginPath();
    context.arc(...centreOf(grid, slot), 7, 0, 2 * Math.PI);
    context.stroke();
  }
  context.strokeStyle = style.getPropertyValue("--surface");
  for (const slot of moves.keys()) {
    const [x, y] = centreOf(grid, slot);
    const diamond = new Path2D(`M${x} ${y - 6}l6 6l-6 6l-6 -6z`);
    context.fill(diamond);
    context.stroke(diamond);
  }
}

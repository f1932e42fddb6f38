/** Defines the charts of the node view, with their units and axes. */

import { bytesText, percentText, roughText } from "../../../base/text/format.ts";
import type { Curves } from "../../../resp/history.ts";
import { hitRateOf, type Point, type Values } from "./readings.ts";

export interface Unit {
  text(value: number): string;
  /** Each prefix of the unit is this much larger than the last. */
  readonly base: 1000 | 1024;
  /** The axis reaches at least this far, so that noise looks small. */
  readonly topMin: number;
}

const perSecond = (text: string): string => `${text}/s`;

export const units = {
  bytes: { text: bytesText, base: 1024, topMin: 1024 },
  byteRate: { text: (value) => perSecond(bytesText(value)), base: 1024, topMin: 1024 },
  count: { text: roughText, base: 1000, topMin: 4 },
  rate: { text: (value) => perSecond(roughText(value)), base: 1000, topMin: 4 },
  share: { text: percentText, base: 1000, topMin: 1 },
  load: { text: percentText, base: 1000, topMin: 0.04 },
} as const satisfies Record<string, Unit>;

export interface Line {
  /** Empty for the only line of a plot. */
  readonly label: string;
  pick(values: Values): number | null | undefined;
  /** It is dashed, and only drawn when the others come near. */
  readonly isLimit?: true;
}

export interface Plot {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly Line[];
  /** `data`: not for a sentinel. `field`: only if the node measures it. `values`: only if one is above 0. */
  readonly needs?: "data" | "field" | "values";
}

const only = (pick: Line["pick"]): Line[] => [{ label: "", pick }];

const plots: readonly Plot[] = [
  {
    title: "Memory",
    unit: units.bytes,
    needs: "data",
    lines: [
      { label: "used", pick: (it) => it.memoryBytes },
      { label: "resident", pick: (it) => it.residentBytes },
      { label: "ceiling", pick: (it) => it.ceilingBytes, isLimit: true },
    ],
  },
  { title: "Commands", unit: units.rate, lines: only((it) => it.commands) },
  { title: "Hit rate", unit: units.share, needs: "data", lines: only(hitRateOf) },
  { title: "Connections", unit: units.count, lines: only((it) => it.clients) },
  { title: "Processor", unit: units.load, lines: only((it) => it.processorSeconds) },
  {
    title: "Network",
    unit: units.byteRate,
    lines: [
      { label: "in", pick: (it) => it.inputBytes },
      { label: "out", pick: (it) => it.outputBytes },
    ],
  },
  { title: "Keys", unit: units.count, needs: "data", lines: only((it) => it.keys) },
  {
    title: "Written to flash",
    unit: units.byteRate,
    needs: "field",
    lines: only((it) => it.diskBytes),
  },
  { title: "Evicted keys", unit: units.rate, needs: "values", lines: only((it) => it.evictions) },
  {
    title: "Lag of replicas",
    unit: units.bytes,
    needs: "values",
    lines: only((it) => it.lagBytes),
  },
];

export type Column = readonly (number | null)[];

export interface FilledPlot extends Plot {
  /** One for each line. */
  readonly columns: readonly Column[];
}

export function plotsOf(points: readonly Point[], hasData: boolean): FilledPlot[] {
  return plots
    .map((plot) => ({ ...plot, columns: plot.lines.map((line) => columnOf(line, points)) }))
    .filter(({ needs, columns }) => {
      if (needs === "values") return columns.flat().some(Boolean);
      if (needs === "field") return columns.flatMap(measured).length > 0;
      return hasData || needs === undefined;
    });
}

/** The first point has no rates. Those of the second are the means since then, so a young node gets a line. */
function columnOf({ pick }: Line, points: readonly Point[]): Column {
  const column = points.map(({ values }) => pick(values) ?? null);
  return column.length > 1 && column[0] === null ? column.with(0, column[1] ?? null) : column;
}

/** Returns the node's curves by the browser's clock, which shows `nowMs`. The node's date may be wrong. */
export function pointsOf(curves: Curves, nowMs: number): Point[] {
  const series = Object.entries(curves.series);
  const { length } = curves.series.commands;
  const lastMs = nowMs - (curves.nowMs - curves.lastMs);
  return Array.from({ length }, (_, at) => ({
    atMs: lastMs - (length - 1 - at) * curves.stepMs,
    values: Object.fromEntries(series.map(([name, values]) => [name, values[at]])),
  }));
}

export function measured(column: Column): number[] {
  return column.filter((value) => value !== null);
}

/** Returns round values from 0 up to the first one above the curves. */
export function ticksOf({ unit, lines, columns }: FilledPlot): number[] {
  const peakOf = (isLimit: true | undefined): number =>
    Math.max(0, ...columns.filter((_, at) => lines[at]?.isLimit === isLimit).flatMap(measured));
  const peak = peakOf(undefined);
  const limit = peakOf(true);
  const top = Math.max(unit.topMin, peak, limit <= 4 * peak ? limit : 0);
  let step = 2 ** Math.ceil(Math.log2(top / 4));
  if (unit.base === 1000) {
    const power = 10 ** Math.floor(Math.log10(top / 4));
    const factors = power === 1 ? [1, 2, 5] : [1, 2, 2.5, 5];
    step = power * (factors.find((factor) => 4 * factor * power >= top) ?? 10);
  }
  return Array.from({ length: Math.ceil(top / step) + 1 }, (_, at) => at * step);
}

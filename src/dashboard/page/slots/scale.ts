/**
 * The slot map's colour scale for key counts and traffic. Its steps are multiples of the average per slot, not
 * fractions of the maximum. A balanced cluster therefore looks uniform, and a slot far above the average stands out
 * even if another is much larger still.
 */
import { bytesText, countText } from "../../../base/text/format.ts";
import { amountOf, type Measure, type Usage } from "./usage.ts";

const multiples = [0.75, 1.5, 2.5, 5, 20];
/** In a cluster that is almost empty or idle, no slot shall look like an outlier. */
const shareMin: Readonly<Record<Measure, number>> = { keys: 2, traffic: 40 };
export const topSlotsMax = 10;
/** The step of the highest multiple. */
export const outlierStep = multiples.length + 1;

export interface Scale {
  readonly measure: Measure;
  /** By slot; undefined where it is unknown. */
  readonly amounts: readonly (number | undefined)[];
  readonly sum: number;
  /** Where the steps from 2 upwards begin. Step 0 is for nothing, and step 1 for less than the first bound. */
  readonly bounds: readonly number[];
  /** The slots with the most, the highest first. */
  readonly top: readonly number[];
}

export function scaleOf(slots: Usage["slots"], measure: Measure): Scale {
  const amounts = slots.map((use) => amountOf(use, measure));
  const known = amounts.filter((amount) => amount !== undefined);
  const sum = known.reduce((total, amount) => total + amount, 0);
  const share = Math.max(shareMin[measure], sum / (known.length || 1));
  const bounds = multiples.map((multiple) => Math.ceil(Number((multiple * share).toPrecision(2))));
  const top = [...amounts.keys()]
    .filter((slot) => (amounts[slot] ?? 0) > 0)
    .sort((left, right) => amounts[right]! - amounts[left]!)
    .slice(0, topSlotsMax);
  return { measure, amounts, sum, bounds, top };
}

export function stepOf({ amounts, bounds }: Scale, slot: number): number | undefined {
  const amount = amounts[slot];
  if (amount === undefined) return undefined;
  return amount === 0 ? 0 : 2 + bounds.findLastIndex((bound) => amount >= bound);
}

export function measureText(measure: Measure, amount: number | undefined): string {
  if (amount === undefined) return "–";
  return measure === "keys" ? countText(amount) : `${bytesText(amount)}/s`;
}

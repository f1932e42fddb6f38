/** Set operations on hash slots for the keeper. A set is a list of slot ranges in ascending order. */
import type { SlotRange } from "../resp/node-lines.ts";

export function countOf(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

type Holder = { readonly slots: readonly SlotRange[] };

/** A comparator that sorts nodes by their number of slots, fewest first. */
export function bySlots(left: Holder, right: Holder): number {
  return countOf(left.slots) - countOf(right.slots);
}

/** Returns the slots of `ranges` that are not in `removed`, which need not be sorted. */
export function without(ranges: readonly SlotRange[], removed: readonly SlotRange[]): SlotRange[] {
  let rest = [...ranges];
  for (const cut of removed) {
    rest = rest
      .flatMap(({ first, last }) => [
        { first, last: Math.min(last, cut.first - 1) },
        { first: Math.max(first, cut.last + 1), last },
      ])
      .filter(({ first, last }) => first <= last);
  }
  return rest;
}

export function common(left: readonly SlotRange[], right: readonly SlotRange[]): SlotRange[] {
  return without(left, without(left, right));
}

/** Returns the last `count` slots. */
export function lastOf(ranges: readonly SlotRange[], count: number): SlotRange[] {
  const taken: SlotRange[] = [];
  for (const { first, last } of ranges.toReversed()) {
    const missing = count - countOf(taken);
    if (missing > 0) taken.unshift({ first: Math.max(first, last - missing + 1), last });
  }
  return taken;
}

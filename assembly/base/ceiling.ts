/**
 * Two memory limits that the host derives from the machine's memory. The ceiling limits the data, and acts like
 * `maxmemory`. The budget is a higher, hard limit that no allocation may exceed, so that a single large command cannot
 * make the kernel kill the process.
 *
 * Existing data must always fit. The budget is therefore suspended while the engine loads a file or applies a primary's
 * writes, and is afterwards raised as far as that data requires. Even then, the engine defragments its memory and
 * returns free pages to stay within the budget.
 */
import { Stat } from "../abi";
import { budgetMemory } from "./pages";
import { Stats } from "./stats";

/** In bytes; 0: no limit. */
let ceiling: f64 = 0;
let budget: f64 = 0;
let isExempt: bool = false;
/** The count of changes when the limits last began to apply. */
let changesBefore: f64 = 0;

/** Sets both limits in bytes; 0: none. */
export function setCeiling(dataBytes: f64, budgetBytes: f64): void {
  ceiling = dataBytes;
  budget = budgetBytes;
  apply();
}

export function exemptFromBudget(exempt: bool): void {
  if (exempt == isExempt) return;
  isExempt = exempt;
  apply();
}

function apply(): void {
  changesBefore = Stats.get(Stat.Dirty);
  budgetMemory(budget, ceiling, isExempt);
}

export function exceedsCeiling(bytes: f64): bool {
  return ceiling != 0 && bytes > ceiling;
}

/** Returns whether the data is still as it was loaded. */
export function isAsLoaded(): bool {
  return Stats.get(Stat.Dirty) == changesBefore;
}

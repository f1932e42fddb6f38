/**
 * Decides when memory is recovered, by freeing deleted values and by defragmentation. The fuller the budget is with
 * pages in use, the more urgent this becomes:
 *
 * - From a half on, the cron works in the background.
 * - While memory is tight (`isMemoryTight`), writes pay for the pages that they take, so that a pass ends before
 *   another 32nd of the budget is used. Other clients run between the steps.
 * - If an allocation would reach into the last sixteenth, the work is done at once.
 */
import { countObjects, slabSlackBytes } from "../base/memory";
import { PAGE_SHIFT, targetPages, usedPages } from "../base/pages";
import {
  chooseSlabs,
  chosenBytes,
  Relocation,
  recoverableBytes,
  worthwhileBytes,
} from "../base/sparse-slabs";
import { freeSomeGarbage } from "../keyspace/flush";
import { MovingKeys } from "../keyspace/moving-keys";
import { SnapshotRecords } from "../snapshot/records";
import { beginPass, continuePass } from "./pass";

/** The units of work in a step. */
export const STEP_WORK: u32 = 2048;

let isPassing: bool = false;
/** At the start of the pass: the free bytes in slabs, and the size of the chosen slabs. */
let slackBefore: usize = 0;
let chosenBefore: usize = 0;
/** The pages that may be in use before the next step is due, and what each unit of work adds to them. */
let allowedPages: f64 = 0;
let pagesPerWork: f64 = 0;
/** Whether the last pass may have skipped a value that was being written. */
let wasHindered: bool = false;

function isHindered(): bool {
  return SnapshotRecords.pending || MovingKeys.any;
}

/** Begins a pass if that is worthwhile. Returns whether one is running. */
function ensurePass(): bool {
  if (isPassing) return true;
  if (wasHindered && !isHindered()) {
    wasHindered = false;
    Relocation.stuckBytes = 0;
  }
  if (recoverableBytes() == 0) return false;
  startPass();
  if (chosenBefore < worthwhileBytes() >> 1) endPass();
  return isPassing;
}

function startPass(): void {
  chooseSlabs();
  beginPass();
  isPassing = true;
  slackBefore = slabSlackBytes();
  chosenBefore = chosenBytes();
  allowedPages = <f64>usedPages();
  pagesPerWork = <f64>(targetPages >> 5) / <f64>(countObjects() + Relocation.plannedWork + 1);
}

/** After a pass that has gained little, the next one waits until more has become free. */
function endPass(): void {
  isPassing = false;
  const gained = chosenBefore - min(chosenBytes(), chosenBefore);
  Relocation.stuckBytes = gained < worthwhileBytes() >> 1 ? slackBefore : 0;
}

function step(work: u32): void {
  if (isHindered()) wasHindered = true;
  allowedPages += <f64>work * pagesPerWork;
  if (continuePass(work)) endPass();
}

/** Does a step for the cron. Returns false if there was nothing to do. */
export function defragInBackground(): bool {
  if (!isPassing && (usedPages() < targetPages >> 1 || !ensurePass())) return false;
  step(STEP_WORK);
  return true;
}

/** Does a step if one is due before the next write, while memory is tight. Returns false if none was due. */
export function recoverBeforeWrite(work: u32): bool {
  if (freeSomeGarbage()) return true;
  if (!ensurePass() || (<f64>usedPages() <= allowedPages && !isUrgent(0))) return false;
  step(work);
  return true;
}

function isUrgent(bytes: usize): bool {
  return usedPages() + <u32>(bytes >> PAGE_SHIFT) > targetPages - (targetPages >> 4);
}

/** Recovers memory until `bytes` fit well into the budget, or nothing more can be gained. */
export function recoverFor(bytes: usize): void {
  while (isUrgent(bytes)) {
    if (freeSomeGarbage()) continue;
    if (!ensurePass()) return;
    step(STEP_WORK);
  }
}

/** For tests: does a step, whether or not it is worthwhile. Returns whether the pass continues. */
export function forceDefrag(work: u32): bool {
  if (!isPassing) startPass();
  step(work);
  return isPassing;
}

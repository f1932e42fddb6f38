/**
 * Decides when memory is recovered, by freeing deleted values and by defragmentation. The fuller the budget is with
 * pages in use, the more urgent this becomes:
 *
 * - From a half on, the cron works in the background.
 * - While memory is tight (`isMemoryTight`), writes pay for the pages that they take, so that a pass ends before
 *   another 32nd of the budget is used. Other clients run between the steps.
 * - If an allocation would reach into the last sixteenth, the work is done at once.
 *
 * A pass empties either sparse slabs, or a window of addresses (`base/window.ts`). The latter begins when no long run
 * of free pages is left, which also makes memory tight, and is done at once if an allocation has missed its run.
 */
import { countObjects, missedRunPages, slabSlackBytes } from "../base/memory";
import {
  canAllocateRun,
  firstPage,
  freePages,
  lacksLongRun,
  longRunPages,
  PAGE_SHIFT,
  releasedPages,
  setWindow,
  targetPages,
  usedPages,
  windowEnd,
} from "../base/pages";
import {
  chooseSlabs,
  chosenBytes,
  Relocation,
  recoverableBytes,
  worthwhileBytes,
} from "../base/sparse-slabs";
import { closeWindow, openWindow, searchEverywhere } from "../base/window";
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

/** After this many windows without the wanted run, the next one waits until a 64th of the memory has been freed. */
const WINDOW_TRIES: u32 = 3;
/** The length of the run for which the window was opened. */
let wantedPages: u32 = 0;
/** How many windows in a row have failed, the run that the last one should have given, and `releasedPages` after it. */
let failedWindows: u32 = 0;
let failedPages: u32 = 0;
let releasedAtFailure: u32 = 0;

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
  if (needsWindow() && startWindowPass(longRunPages())) return true;
  if (recoverableBytes() == 0) return false;
  startSlabPass();
  if (chosenBefore < worthwhileBytes() >> 1) endSlabPass();
  return isPassing;
}

/** With few free pages, a window would gain too little for the cost of a pass. */
function needsWindow(): bool {
  return lacksLongRun() && freePages >= targetPages >> 5 && !canAllocateRun(longRunPages());
}

/** Starts a pass that should end before `pages` more are in use. */
function startPass(pages: u32): void {
  beginPass();
  isPassing = true;
  allowedPages = <f64>usedPages();
  pagesPerWork = <f64>pages / <f64>(countObjects() + Relocation.plannedWork + 1);
}

/** Returns false if no window promises a run of `pages`. */
function startWindowPass(pages: u32): bool {
  if (releasedPages - releasedAtFailure >= targetPages >> 6) failedWindows = 0;
  // A run that is much shorter than the one that failed has its own chance.
  if (failedWindows >= WINDOW_TRIES && pages > failedPages >> 1) return false;
  wantedPages = pages;
  if (openWindow(pages)) startPass(longRunPages() >> 1);
  else noteFailedWindows(WINDOW_TRIES);
  return isPassing;
}

function endWindowPass(): void {
  isPassing = false;
  closeWindow();
  if (canAllocateRun(wantedPages)) searchEverywhere();
  else noteFailedWindows(1);
}

function noteFailedWindows(count: u32): void {
  failedWindows += count;
  failedPages = wantedPages;
  releasedAtFailure = releasedPages;
}

function startSlabPass(): void {
  chooseSlabs();
  slackBefore = slabSlackBytes();
  chosenBefore = chosenBytes();
  startPass(targetPages >> 5);
}

/** After a pass that has gained little, the next one waits until more has become free. */
function endSlabPass(): void {
  isPassing = false;
  const gained = chosenBefore - min(chosenBytes(), chosenBefore);
  Relocation.stuckBytes = gained < worthwhileBytes() >> 1 ? slackBefore : 0;
}

function step(work: u32): void {
  if (isHindered()) wasHindered = true;
  allowedPages += <f64>work * pagesPerWork;
  if (!continuePass(work)) return;
  if (windowEnd != 0) endWindowPass();
  else endSlabPass();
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

/**
 * Call this after a check for memory has failed. If only a long enough run was missing, moves objects until there is
 * one. Returns whether there is one now.
 */
export function clearMissedRun(): bool {
  const pages = missedRunPages;
  if (pages == 0 || canAllocateRun(pages)) return false;
  while (!canAllocateRun(pages)) {
    // If no window is possible, emptying sparse slabs may free enough pages for one.
    if (!isPassing && !startWindowPass(pages) && !ensurePass()) return false;
    step(STEP_WORK);
  }
  return true;
}

/** For tests: clears all pages before `end`. Returns how many pages that has freed. */
export function forceWindow(end: u32): u32 {
  const before = releasedPages;
  setWindow(firstPage, end);
  startPass(0);
  while (isPassing) step(STEP_WORK);
  return releasedPages - before;
}

/** For tests: does a step, whether or not it is worthwhile. Returns whether the pass continues. */
export function forceDefrag(work: u32): bool {
  if (!isPassing) startSlabPass();
  step(work);
  return isPassing;
}

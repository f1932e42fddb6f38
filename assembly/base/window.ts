/**
 * Chooses the window: a range of addresses from which a pass of defragmentation moves all objects, so that its pages
 * become one free run. `defrag/pace.ts` asks for that when enough pages are free, but too few of them are adjacent.
 *
 * An object moves only if a gap outside the window can take it. Some objects, such as the buffers of clients, never
 * move, and divide the window into several runs. So a window is longer than the run that is needed.
 */
import { settleSlab } from "./memory";
import {
  FREE_HEAD,
  findRun,
  firstPage,
  freePages,
  LARGE,
  PAGE_SHIFT,
  PageMeta,
  SLAB,
  setWindow,
  targetPages,
  topPage,
  windowEnd,
} from "./pages";
import { Relocation, workToMove } from "./sparse-slabs";

/** After a window that could not be cleared, the search begins behind it. */
let searchStart: u32 = 0;

/** Opens a window that can give a run of `pages`. Returns false if there is none. */
export function openWindow(pages: u32): bool {
  // A pass visits every object, so it should gain a 32nd of the memory. No window can gain more than is free.
  const length = min(max(targetPages >> 5, pages << 1), freePages);
  if (length < pages) return false;
  return openBest(searchStart, pages, length) || (searchStart != 0 && openBest(0, pages, length));
}

/**
 * Opens the window with the most free pages. It begins at page `from` or later, and is between `least` and about
 * `wanted` pages long. Returns false if there is no such window.
 */
function openBest(from: u32, least: u32, wanted: u32): bool {
  let bestStart: u32 = 0;
  let bestEnd: u32 = 0;
  let bestFree: u32 = 0;
  let start = firstPage;
  let free: u32 = 0;
  for (let end = firstPage; end < topPage;) {
    const run = PageMeta.of(end);
    const isObstacle = end < from || (run.kind == LARGE && findRun(run.length) == 0);
    free += freePagesOf(end);
    end += run.length;
    if (isObstacle) {
      start = end;
      free = 0;
      continue;
    }
    while (end - start - PageMeta.of(start).length >= wanted) {
      free -= freePagesOf(start);
      start += PageMeta.of(start).length;
    }
    if (end - start < least || free <= bestFree) continue;
    bestStart = start;
    bestEnd = end;
    bestFree = free;
  }
  if (bestEnd == 0) return false;
  setWindow(bestStart, bestEnd);
  Relocation.plannedWork = workToMove((<usize>(bestEnd - bestStart - bestFree)) << PAGE_SHIFT);
  return true;
}

function freePagesOf(page: u32): u32 {
  const run = PageMeta.of(page);
  return run.kind == FREE_HEAD ? run.length : 0;
}

/** Makes the pages and slabs of the window ordinary ones again. */
export function closeWindow(): void {
  for (let page = firstPage; page < windowEnd;) {
    const run = PageMeta.of(page);
    // A slab that is released merges with the free run after it, so that run is skipped first.
    let next = page + run.length;
    if (next < topPage) next += freePagesOf(next);
    if (run.kind == SLAB) settleSlab(page);
    page = next;
  }
  searchStart = windowEnd;
  setWindow(0, 0);
}

/** Must be called when a window has given the run that was needed. */
export function searchEverywhere(): void {
  searchStart = 0;
}

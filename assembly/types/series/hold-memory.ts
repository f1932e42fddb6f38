/**
 * Measures and frees the memory of hidden samples, which are out of retention but kept in case that was a mistake.
 * `keyspace/eviction.ts` decides when they must be freed.
 */
import { HoldCause } from "../../abi";
import { isReplica, now } from "../../base/frame";
import { usableSize } from "../../base/memory";
import { isImportMode } from "../../keyspace/import-mode";
import { visibleFrom } from "../../structures/series/change";
import { Holds } from "../../structures/series/holds";
import { Series } from "../../structures/series/series";
import { holdsSamples } from "./hiding";
import { endHolds } from "./hold-review";
import { locate } from "./links";
import { isDead } from "./sweep";

/** When memory is needed, the largest of this many series is freed. */
const CANDIDATES: u32 = 16;
/**
 * A full server asks for the total before each command, so a total that took many steps to count is reused for a while.
 */
const CHEAP_STEPS: u32 = 128;
const REUSE_MS: i64 = 100;

let totalBytes: f64 = 0;
let countedAtMs: i64 = 0;
let countedSeries: u32 = 0;
let steps: u32 = 0;

function isDeletedWithHolds(series: Series): bool {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Clock && !hold.isNotice) return isDead(series);
  }
  return false;
}

/** A chunk that is partly hidden counts in full. */
function freeableBytes(series: Series): f64 {
  steps++;
  if (!holdsSamples(series)) return 0;
  const end = isDeletedWithHolds(series) ? i64.MAX_VALUE : visibleFrom(series);
  let bytes: f64 = 0;
  let index: u32 = 0;
  for (; index < series.chunkCount && series.chunkAt(index).firstTime < end; index++)
    bytes += <f64>usableSize(series.chunkAt(index).ptr);
  steps += index;
  return bytes;
}

/** Returns about how many bytes `freeHiddenSamples` can free in all. */
export function hiddenBytes(): f64 {
  if (Holds.total == 0 || isReplica || isImportMode()) return 0;
  if (steps > CHEAP_STEPS && countedSeries == Holds.total && abs(now - countedAtMs) < REUSE_MS)
    return totalBytes;
  totalBytes = 0;
  steps = 0;
  countedAtMs = now;
  countedSeries = Holds.total;
  for (let left = Holds.total; left > 0; left--)
    totalBytes += freeableBytes(Series.at(Holds.takeTurn().series));
  return totalBytes;
}

/** Frees the hidden samples of one series. Returns false if no series has any to free. */
export function freeHiddenSamples(): bool {
  if (hiddenBytes() == 0) return false;
  let best: usize = 0;
  let bestScore: f64 = 0;
  for (let looked: u32 = 0; looked < Holds.total; looked++) {
    if (looked >= CANDIDATES && best != 0) break;
    const series = Series.at(Holds.takeTurn().series);
    // The chunks of a series that a query reads stay allocated until the query ends, so it comes last.
    const score = min<f64>(freeableBytes(series), series.users > 1 ? 1 : Infinity);
    if (score <= bestScore || locate(series) == 0) continue;
    best = series.ptr;
    bestScore = score;
  }
  if (best == 0) return false;
  const bytes = freeableBytes(Series.at(best));
  if (!endHolds(Series.at(best), true)) return false;
  totalBytes = max(totalBytes - bytes, 0);
  countedSeries = Holds.total;
  return true;
}

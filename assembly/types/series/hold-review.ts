/**
 * Releases the holds on hidden samples (`structures/series/holds.ts`) after a day, or earlier if their memory is
 * needed. Only a primary does this, and it journals each change.
 */
import { HoldCause } from "../../abi";
import { setNow } from "../../base/frame";
import { RunningTime } from "../../base/running-time";
import { Journal } from "../../keyspace/journal";
import { dropOutdated, dropOutdatedChunks } from "../../structures/series/change";
import { Holds } from "../../structures/series/holds";
import { hasRoom, Series } from "../../structures/series/series";
import { changeQuietly } from "./common";
import { HOLD_JOURNAL_BYTES, journalHolds } from "./hiding";
import { hidesSamples } from "./hold-report";
import { Located, locate } from "./links";
import { deleteFamily, isHiddenByClock, noteClockSetting } from "./sweep";

const FIRST_SAVE_MS: i64 = 120_000;

let freedOnTime: u32 = 0;
let freedEarly: u32 = 0;

/** Returns how many times a series has lost hidden samples after a day, or earlier because memory was needed. */
export function freedHolds(isEarly: bool): u32 {
  return isEarly ? freedEarly : freedOnTime;
}

/** Adds to the running time. Returns how many series have holds. */
export function passTime(nowMs: f64, elapsedMs: f64): u32 {
  setNow(<i64>nowMs);
  RunningTime.advance(<i64>elapsedMs);
  noteClockSetting();
  return Holds.total;
}

/** Looks at up to `budget` series. Returns how many it has changed. */
export function reviewHolds(budget: u32): u32 {
  let changed: u32 = 0;
  for (let left = min(budget, Holds.total); left > 0 && Holds.total > 0; left--) {
    const holds = Holds.takeTurn();
    if (isDue(holds) && endHolds(Series.at(holds.series), false)) changed++;
  }
  return changed;
}

/**
 * Ages are saved after 2, 4, 8 and so on minutes. That makes ten writes in all, and a restart loses at most half of a
 * run.
 */
function isDue(holds: Holds): bool {
  for (let index: u32 = 0; index < holds.count; index++) {
    const hold = holds.holdAt(index);
    if (holds.leftMs(hold) == 0) return true;
    if (hold.cause == HoldCause.Clock && !isHiddenByClock(Series.at(holds.series), hold))
      return true;
  }
  return RunningTime.ms - holds.savedAtMs >= max(holds.savedAtMs - holds.knownAtMs, FIRST_SAVE_MS);
}

/** Ends the holds that are over, or with `isEarly` all of them, and saves the ages. Returns false if that must wait. */
export function endHolds(known: Series, isEarly: bool): bool {
  const e = locate(known);
  if (e == 0 || !Journal.reserve(known.key.length + HOLD_JOURNAL_BYTES)) return false;
  if (known.users > 1 && !hasRoom(0, known.copyBytes)) return false;
  const database = Located.database;
  const series = changeQuietly(e, database);
  const holds = Holds.at(series.holds);
  holds.updateAges();
  let losesSamples = false;
  let deletes = false;
  for (let index = <i32>holds.count - 1; index >= 0; index--) {
    const hold = holds.holdAt(index);
    const isByClock = hold.cause == HoldCause.Clock;
    const isUndone = isByClock && !isHiddenByClock(series, hold);
    if (!isEarly && !isUndone && holds.leftMs(hold) > 0) continue;
    if (!hold.isNotice && hidesSamples(series, hold)) losesSamples = true;
    if (isByClock && !isUndone && !hold.isNotice) deletes = true;
    series.removeHold(index);
  }
  if (losesSamples && isEarly) freedEarly++;
  else if (losesSamples) freedOnTime++;
  dropOutdatedChunks(series);
  journalHolds(database, series);
  if (hasRoom(series.changeBytes)) dropOutdated(series);
  if (deletes) deleteFamily(database, series);
  return true;
}

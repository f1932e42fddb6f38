/** Tells the host which series have hidden samples, for the log and for INFO. */
import { HoldCause, HoldRow } from "../../abi";
import { setNow } from "../../base/frame";
import { retainedFrom } from "../../structures/series/change";
import { HOLDS_MAX, Hold, Holds } from "../../structures/series/holds";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { countSamples } from "../../structures/series/walk";
import { seriesOf, shownFrom } from "./common";
import { isCaughtUp } from "./jumps";
import { Located, locate, sourceOf, targetOf } from "./links";
import { firstWrongTime, looksWrong } from "./repair";
import { isHiddenByClock } from "./sweep";

const ROW_BYTES: u32 = 72;
const rows: usize = memory.data(HOLDS_MAX * ROW_BYTES, 16);
let cursor: usize = 0;
let seriesLeft: u32 = 0;

function hiddenFrom(series: Series, hold: Hold): i64 {
  if (hold.cause == HoldCause.Jump) return hold.from;
  return retainedFrom(series, hold.cause == HoldCause.Clock ? series.retention : hold.retention);
}

function hiddenTo(series: Series, hold: Hold): i64 {
  if (hold.cause == HoldCause.Clock && !isHiddenByClock(series, hold)) return -1;
  return (
    (hold.cause == HoldCause.Jump ? min(hold.after, shownFrom(series)) : shownFrom(series)) - 1
  );
}

/** It decodes no chunk, because it runs for thousands of series. So a gap within a chunk counts as samples. */
export function hidesSamples(series: Series, hold: Hold): bool {
  const from = hiddenFrom(series, hold);
  const index = series.chunkFrom(from);
  if (index == series.chunkCount) return false;
  return max(from, series.chunkAt(index).firstTime) <= hiddenTo(series, hold);
}

/** Returns the hold that the series in this entry, if any, has for the same jump. */
function sameJump(e: usize, jump: Hold): Hold | null {
  for (let index: u32 = 0; e != 0 && index < seriesOf(e).holdCount; index++) {
    const hold = seriesOf(e).holdAt(index);
    if (hold.cause == HoldCause.Jump && hold.before == jump.before) return hold;
  }
  return null;
}

function countOwn(series: Series, hold: Hold, isExact: bool): i64 {
  if (!hidesSamples(series, hold)) return 0;
  return isExact ? countSamples(series, hiddenFrom(series, hold), hiddenTo(series, hold)) : 1;
}

/** The samples that a jump hides in destinations count for their source, where the jump is undone. */
function countHidden(series: Series, hold: Hold, isExact: bool): i64 {
  let count = countOwn(series, hold, isExact);
  if (hold.cause != HoldCause.Jump) return count;
  if (isCaughtUp(hold) || sameJump(sourceOf(Located.database, series, false), hold)) return 0;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(Located.database, series, Rule.at(at), false);
    const same = sameJump(target, hold);
    if (same) count += countOwn(seriesOf(target), same, isExact);
  }
  return count;
}

function describeUndo(row: usize, series: Series, hold: Hold): void {
  const isJump = hold.cause == HoldCause.Jump;
  const from: i64 = isJump ? firstWrongTime(series, hold) : -1;
  store<i64>(row + HoldRow.Undo, isJump ? from : hold.retention);
  store<i64>(row + HoldRow.JumpMs, hold.after - hold.before);
  store<i64>(row + HoldRow.JumpFrom, hold.before);
  store<i64>(row + HoldRow.WrongTo, isJump && looksWrong(series, hold) ? series.newest : -1);
  store<i64>(row + HoldRow.Deletes, from < 0 ? 0 : countSamples(series, from, series.newest));
}

/** Returns the address of the rows that `holdsNext` writes. No other call may come between these calls. */
export function holdsBegin(nowMs: f64): usize {
  setNow(<i64>nowMs);
  cursor = Holds.turn;
  seriesLeft = Holds.total;
  return rows;
}

/**
 * Describes the holds of the next series that has hidden samples, the newest first. Returns their number, or 0 at the
 * end.
 */
export function holdsNext(countsSamples: bool): u32 {
  let count: u32 = 0;
  for (; seriesLeft > 0 && count == 0; seriesLeft--) {
    const holds = Holds.at(cursor);
    const series = Series.at(holds.series);
    cursor = holds.next;
    if (locate(series) == 0) continue;
    let isHiding = false;
    for (let index = <i32>holds.count - 1; index >= 0; index--) {
      const hold = holds.holdAt(index);
      if (countHidden(series, hold, false) > 0) isHiding = true;
      // After a jump, a shorter retention may hide nothing by itself, but it has to be undone as well.
      else if (hold.cause != HoldCause.Retention) continue;
      const row = rows + count++ * ROW_BYTES;
      store<u32>(row + HoldRow.Database, Located.database.index);
      store<u32>(row + HoldRow.Cause, hold.isNotice ? HoldCause.ClockNotice : hold.cause);
      store<usize>(row + HoldRow.Key, series.key.bytes);
      store<u32>(row + HoldRow.KeyLength, series.key.length);
      store<i64>(row + HoldRow.Samples, countsSamples ? countHidden(series, hold, true) : 0);
      store<i64>(row + HoldRow.LeftMs, holds.leftMs(hold));
      if (countsSamples) describeUndo(row, series, hold);
    }
    if (!isHiding) count = 0;
  }
  return count;
}

/**
 * Rejects a sample whose timestamp is older than the retention period, or is so far ahead that it suggests a wrong
 * clock. The commands that add samples call this check.
 */

import { HoldCause } from "../../abi";
import { now, Settings } from "../../base/frame";
import { isAheadOfClock } from "../../base/running-time";
import { currentDatabase } from "../../keyspace/keyspace";
import { writeInt64 } from "../../protocol/number";
import { beginError, endError, errorBytes, errorText } from "../../protocol/reply";
import { Setting } from "../../settings";
import { retainedFrom, visibleFrom } from "../../structures/series/change";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { refuse, seriesOf, shorterRetention, shownFrom } from "./common";
import { isOwnWrite } from "./hiding";
import { isCaughtUp } from "./jumps";
import { targetOf } from "./links";
import { firstTimeAhead } from "./repair";

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 3_600_000;

const digits: usize = memory.data(32, 16);

/**
 * Returns whether a sample comes from a clock that is far ahead, and would put most of the series out of its retention.
 * A series whose times are ahead of our clock anyway may count in other units, or our clock may be wrong.
 */
function isFarAhead(series: Series, time: i64, planned: i64): bool {
  const retention = time <= now ? <i64>0 : shorterRetention(shortestRetention(series), planned);
  if (retention == 0) return false;
  const isOnClock = series.count > 0 && series.newest - now <= max(retention, HOUR_MS);
  if (!isOnClock && !Settings.isOn(Setting.SeriesFollowClock)) return false;
  // A sensor that is only a little ahead must get in again when the series has nothing left to lose.
  const least = series.newest >= now - retention ? MINUTE_MS : HOUR_MS;
  return time - max(now, series.newest) > max(retention >> 1, least);
}

/** Of the series and its destinations; 0 if none has one. */
function shortestRetention(series: Series): i64 {
  let shortest = series.retention;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(currentDatabase(), series, Rule.at(at), false);
    if (target != 0) shortest = shorterRetention(shortest, seriesOf(target).retention);
  }
  return shortest;
}

/**
 * Returns false after an error reply. `planned` is the retention of destinations that do not exist yet, or 0.
 * Our clock has no say in what a primary or a file has stored.
 */
export function takesTime(series: Series, time: i64, planned: i64): bool {
  const usesClock = isOwnWrite();
  const oldest = usesClock ? shownFrom(series) : visibleFrom(series);
  if (time < oldest) return refuseAsOutdated(series, time);
  if (!usesClock || !isFarAhead(series, time, planned)) return true;
  return refuse(
    "Timestamp is far ahead of the server's clock, and would put the series' samples out of retention",
  );
}

function refuseAsOutdated(series: Series, time: i64): bool {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Jump && time >= hold.from && time < hold.after && !isCaughtUp(hold))
      return refuse(
        "Timestamp is older than retention, because the time of this series has jumped ahead. \
INFO hidden-series shows how to undo that",
      );
    if (hold.cause == HoldCause.Retention && time >= retainedFrom(series, hold.retention))
      return refuse(
        "Timestamp is older than retention, which was shortened recently. INFO hidden-series shows how to undo that",
      );
  }
  if (time >= visibleFrom(series))
    return refuse(
      "Timestamp is older than retention, \
which counts back from the server's clock because ts-retention-follows-clock is on",
    );
  return refuseAsOlder(series, time, "Timestamp is older than retention");
}

/** Refuses a time that the newest sample rules out, and adds the way out if only that sample is ahead of the clock. */
export function refuseAsOlder(series: Series, time: i64, text: string): bool {
  if (isAheadOfClock(time) || !isAheadOfClock(series.newest)) return refuse(text);
  beginError();
  errorText("ERR TSDB: ");
  errorText(text);
  errorText(
    ". The newest sample is ahead of the server's clock. \
If that clock is right, delete the samples that are ahead with TS.DEL key ",
  );
  errorBytes(digits, <u32>writeInt64(digits, firstTimeAhead(series)));
  errorText(" +");
  endError();
  return false;
}

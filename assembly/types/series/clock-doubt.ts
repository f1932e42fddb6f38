/**
 * Detects samples that `ts-retention-follows-clock` has hidden all at once. After a restart, a clock step, or enabling
 * the directive, there is a period during which this server did not watch samples age. The expiry sweep then checks
 * each series once, and flags it with a notice (`Hold.isNotice`) if many of its samples fell out of retention during
 * that period.
 */
import { gates, now, Settings } from "../../base/frame";
import { CLOCK_TOLERANCE_MS, RunningTime } from "../../base/running-time";
import { Gate, Setting } from "../../settings";
import { visibleFrom } from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { HOLD_MS } from "../../structures/series/holds";
import { Registry } from "../../structures/series/registry";
import { Series } from "../../structures/series/series";
import { countSamples, firstSample } from "../../structures/series/walk";
import { SUDDEN_SAMPLES } from "./jumps";

/** Samples can get the new time for about this long before the cron sees a step. */
const CRON_DELAY_MS: i64 = 5000;

let startedAtMs: i64 = 0;
let isStartJudged: bool = false;
let wasOff: bool = false;
let knownStepMs: i64 = 0;
/** The span on the wall clock, and the running time at which it is no longer of interest. */
let spanFromMs: i64 = 0;
let spanToMs: i64 = 0;
let overAtMs: i64 = 0;
let seriesLeft: u32 = 0;

/** Called whenever the running time has advanced. */
export function watchClock(): void {
  const isOn = Settings.isOn(Setting.SeriesFollowClock);
  // A step while the data is still being loaded counts as part of the start.
  const hasStepped = knownStepMs != RunningTime.stepToMs;
  const isLoading = (gates & Gate.Loading) != 0 && !isStartJudged;
  if (startedAtMs == 0 || isLoading) startedAtMs = now;
  if (isOn && wasOff) doubt(0, now);
  else if (isOn && hasStepped && !isLoading) {
    // A board without a battery starts in the past. Its samples show how much of the step is only a correction.
    doubt(max(RunningTime.stepFromMs, lastSampleUpTo(now - CRON_DELAY_MS)), now);
  }
  wasOff = !isOn;
  knownStepMs = RunningTime.stepToMs;
}

/** Returns the address of the next series that must be looked at, or 0. The data must have been loaded. */
export function nextDoubtedSeries(): usize {
  if (!isStartJudged && startedAtMs != 0) judgeStart();
  seriesLeft = RunningTime.ms < overAtMs ? min(seriesLeft, Registry.count) : 0;
  return seriesLeft == 0 ? 0 : Registry.seriesAt(--seriesLeft);
}

/** The newest sample of all series stands for the time at which the server last ran. */
function judgeStart(): void {
  isStartJudged = true;
  if (RunningTime.ms >= HOLD_MS) return;
  const lastRunMs = lastSampleUpTo(now + CLOCK_TOLERANCE_MS);
  if (startedAtMs - lastRunMs > HOLD_MS) doubt(lastRunMs, startedAtMs);
}

function lastSampleUpTo(limit: i64): i64 {
  let last: i64 = 0;
  for (let index: u32 = 0; index < Registry.count; index++) {
    const series = Series.at(Registry.seriesAt(index));
    if (series.source == 0 && series.newest <= limit) last = max(last, series.newest);
  }
  return last;
}

function doubt(fromMs: i64, toMs: i64): void {
  const isPending = seriesLeft > 0 && RunningTime.ms < overAtMs;
  spanFromMs = isPending ? min(spanFromMs, fromMs) : fromMs;
  spanToMs = isPending ? max(spanToMs, toMs) : toMs;
  overAtMs = RunningTime.ms + HOLD_MS;
  seriesLeft = Registry.count;
}

/** Returns the time of the last sample that the span has hidden; -1 if it has hidden no more than ageing does. */
export function lastSuddenlyHidden(series: Series): i64 {
  const from = max(visibleFrom(series), spanFromMs - series.retention);
  const to = min(spanToMs, now) - series.retention - 1;
  if (series.retention == 0 || to < from || to - from < CLOCK_TOLERANCE_MS) return -1;
  const count = countSamples(series, from, to);
  if (count == 0) return -1;
  if (count < SUDDEN_SAMPLES && count < countSamples(series, to + 1, i64.MAX_VALUE)) return -1;
  return Sample.at(firstSample(series, from, to, true)).time;
}

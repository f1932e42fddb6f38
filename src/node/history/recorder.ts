/** Periodically samples a node's metrics for the HISTORY command. */
import { historyDay, historyHour } from "../../base/limits.ts";
import {
  type Curves,
  type LevelName,
  levelNames,
  type RateName,
  rateNames,
} from "../../resp/history.ts";
import type { Clock } from "../clock.ts";
import { Ring } from "./ring.ts";

export interface Gauges {
  /** Returns the current value of each gauge, or NaN for a gauge that does not currently apply. */
  levels(): Record<LevelName, number>;
  /** The counters from which the rates follow. */
  totals(): Record<RateName, number>;
}

/**
 * Samples the node's metrics for the charts of the last hour and the last day. The cron drives it, so it needs no
 * timer. Samples are timed by the steady clock, so a later change of the wall clock shifts the whole chart.
 */
export class Recorder {
  private readonly rings = {
    hour: new Ring(historyHour.stepMs, historyHour.steps),
    day: new Ring(historyDay.stepMs, historyDay.steps),
  };
  private firstMs = 0;
  private dueMs = 0;
  private last: { readonly atMs: number; readonly totals: Record<RateName, number> } | undefined;

  constructor(
    private readonly clock: Pick<Clock, "steadyMs" | "wallOffsetMs">,
    private readonly gauges: Gauges,
  ) {}

  cron(nowMs: number): void {
    if (nowMs >= this.dueMs) this.sample(nowMs);
  }

  /** Runs a function that resets counters, and keeps what they have counted since the last sample. */
  acrossReset(reset: () => void): void {
    const { last, gauges } = this;
    const before = gauges.totals();
    reset();
    if (last === undefined) return;
    const after = gauges.totals();
    for (const name of rateNames) last.totals[name] -= before[name] - after[name];
  }

  curves(span: "hour" | "day"): Curves {
    const nowMs = this.clock.steadyMs();
    const { wallOffsetMs } = this.clock;
    this.cron(nowMs);
    const ring = this.rings[span];
    return {
      nowMs: Math.round(nowMs + wallOffsetMs),
      lastMs: Math.round(this.firstMs + ring.lastMs + wallOffsetMs),
      stepMs: ring.stepMs,
      series: ring.series(),
    };
  }

  /** After a stall the missed steps stay empty, and the rates are the means of the whole time. */
  private sample(nowMs: number): void {
    const { last, rings } = this;
    if (last === undefined) this.firstMs = nowMs;
    const levels = this.gauges.levels();
    const totals = this.gauges.totals();
    const spanMs = nowMs - (last?.atMs ?? nowMs);
    const rateOf = (name: RateName): number =>
      last === undefined ? Number.NaN : ((totals[name] - last.totals[name]) * 1000) / spanMs;
    const sample = [...levelNames.map((name) => levels[name]), ...rateNames.map(rateOf)];
    rings.hour.add(nowMs - this.firstMs, spanMs, sample);
    rings.day.add(nowMs - this.firstMs, spanMs, sample);
    this.last = { atMs: nowMs, totals };
    this.dueMs = this.firstMs + rings.hour.lastMs + rings.hour.stepMs;
  }
}

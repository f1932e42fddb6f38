/**
 * The site's time. Expiry times are absolute, so all nodes must use the same clock, whatever their machines say. Each box
 * finds that time by itself from the clocks in the answers. A machine whose own clock is far from it is named.
 *
 * All times here are offsets from this box's steady clock, which nobody can set.
 */
import { clockToleranceMs, earliestTimeMs } from "./limits.ts";
import type { BoxReport } from "./report.ts";
import type { Survey } from "./survey.ts";

export class SiteClock {
  /** Undefined until this box has compared its clock. It then keeps that time, also alone. */
  offsetMs: number | undefined;
  private wallOffsetMs: number | undefined;

  /** Returns what this box tells a caller. */
  reading(nowMs: number): BoxReport["clock"] {
    const { wallOffsetMs, offsetMs } = this;
    if (wallOffsetMs === undefined) return undefined;
    return {
      wallMs: nowMs + wallOffsetMs,
      siteMs: offsetMs === undefined ? undefined : nowMs + offsetMs,
    };
  }

  setWall(wallOffsetMs: number | undefined): void {
    this.wallOffsetMs = wallOffsetMs;
  }

  compare(survey: Survey, nowMs: number): void {
    const { wallOffsetMs, offsetMs } = this;
    if (wallOffsetMs === undefined) return;
    const others = survey.boxes.filter(({ report }) => report.runId !== survey.own.runId);
    const walls = [wallOffsetMs];
    const kept = offsetMs === undefined ? [] : [offsetMs];
    for (const { report, receivedMs = nowMs } of others) {
      if (report.clock !== undefined) walls.push(report.clock.wallMs - receivedMs);
      if (report.clock?.siteMs !== undefined) kept.push(report.clock.siteMs - receivedMs);
    }
    // A machine without a battery begins in 1970. Any number of such clocks proves nothing against one that is set.
    const isSet = (offset: number): boolean => nowMs + offset >= earliestTimeMs;
    const isAnySet = [...walls, ...kept].some(isSet);
    const usable = (offsets: number[]): number[] => (isAnySet ? offsets.filter(isSet) : offsets);
    // Boxes of release 0.1.0 show no clock, and have no say.
    const unread = others.filter(({ report }) => report.release && !report.clock).length;
    const voters = walls.length + unread + survey.awaited.length;
    const isMajority = survey.isMajority(survey.boxes.length - unread);
    this.offsetMs = choose(usable(walls), usable(kept), voters, isMajority);
  }

  /** Returns a clause that follows the name of the box. */
  trouble(nowMs: number): string | undefined {
    const { wallOffsetMs, offsetMs } = this;
    if (wallOffsetMs === undefined || offsetMs === undefined) return undefined;
    if (nowMs + wallOffsetMs < earliestTimeMs) return "has a clock that is not set";
    const errorMs = wallOffsetMs - offsetMs;
    if (Math.abs(errorMs) <= clockToleranceMs) return undefined;
    return `has a clock that is ${roughly(Math.abs(errorMs))} ${errorMs > 0 ? "ahead" : "behind"}`;
  }
}

/** `kept` are the times that boxes use already. In both lists this box's comes first, so it wins among equals. */
function choose(
  walls: readonly number[],
  kept: readonly number[],
  voters: number,
  isMajority: boolean,
): number | undefined {
  const near = (offsets: readonly number[], other: number): number[] =>
    offsets.filter((each) => Math.abs(each - other) <= clockToleranceMs);
  const agreed = walls.find((wall) => near(walls, wall).length * 2 > voters);
  if (agreed !== undefined) return agreed;
  // Without agreement, a time in use continues. Otherwise the earliest clock is the one that deletes no stored key early.
  if (kept.length === 0) return isMajority ? Math.min(...walls) : undefined;
  const [going = 0] = near(kept, Math.min(...kept));
  return near(walls, going)[0] ?? going;
}

/** Coarse, so that the text does not change with each measurement. */
function roughly(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 100) return "seconds";
  if (seconds < 6000) return "minutes";
  return seconds < 2 * 86_400 ? "hours" : `${Math.round(seconds / 86_400)} days`;
}

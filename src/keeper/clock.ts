/**
 * Determines the common time of a site. Expiry times are absolute, so all nodes must use the same time, whatever their
 * machines' clocks say. Each keeper derives it independently from the clock readings in the other boxes' answers, and
 * reports its own machine if that clock is far off.
 *
 * All times here are offsets from this box's monotonic clock, which cannot be set.
 */

import { earliestTimeMs } from "../base/limits.ts";
import { clockToleranceMs } from "./limits.ts";
import type { BoxReport } from "./report.ts";
import { soleVoterOf } from "./site.ts";
import type { Survey } from "./survey.ts";

export class SiteClock {
  /**
   * The site's time minus this box's monotonic clock. Undefined until the box has compared clocks with the others.
   * After that it stays set, even if the box loses contact with them.
   */
  offsetMs: number | undefined;
  private wallOffsetMs: number | undefined;

  /** Returns this machine's wall-clock time and the site's time, to be sent to another box. */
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
    // A machine without a clock battery boots in 1970. Ignore such clocks, however many there are, as long as at least
    // one clock has been set.
    const isSet = (offset: number): boolean => nowMs + offset >= earliestTimeMs;
    // A small site begins with the clock of the box that votes. Once it has a time, one wrong clock cannot change that.
    const voterOffsetMs = soleVoterOffsetMs(survey, wallOffsetMs, nowMs);
    if (voterOffsetMs !== undefined && isSet(voterOffsetMs) && !kept.some(isSet)) {
      const isNear = Math.abs(wallOffsetMs - voterOffsetMs) <= clockToleranceMs;
      this.offsetMs = isNear ? wallOffsetMs : voterOffsetMs;
      return;
    }
    const isAnySet = [...walls, ...kept].some(isSet);
    const usable = (offsets: number[]): number[] => (isAnySet ? offsets.filter(isSet) : offsets);
    // A box counts as a voter even if its reading is missing.
    const unread = others.filter(({ report }) => !report.clock);
    // The voting box of a small site follows its own clock while the others are off, as a single box does.
    const absentCount = survey.isSmall && survey.isMajority() ? 0 : survey.awaited.length;
    const voters = walls.length + unread.length + absentCount;
    const isMajority = survey.isMajority(survey.boxes.filter((box) => !unread.includes(box)));
    this.offsetMs = choose(usable(walls), usable(kept), voters, isMajority);
  }

  /**
   * Returns what is wrong with this machine's clock, as a phrase to print after the box's name, or undefined if it is
   * right.
   */
  trouble(nowMs: number): string | undefined {
    const { wallOffsetMs, offsetMs } = this;
    if (wallOffsetMs === undefined || offsetMs === undefined) return undefined;
    if (nowMs + wallOffsetMs < earliestTimeMs) return "has a clock that is not set";
    const errorMs = wallOffsetMs - offsetMs;
    if (Math.abs(errorMs) <= clockToleranceMs) return undefined;
    return `has a clock that is ${roughly(Math.abs(errorMs))} ${errorMs > 0 ? "ahead" : "behind"}`;
  }
}

/** Returns the clock of the box that votes alone, if there is one and it has been read. */
function soleVoterOffsetMs(survey: Survey, ownOffsetMs: number, nowMs: number): number | undefined {
  const id = soleVoterOf(survey.site)?.id;
  if (id === survey.own.id) return ownOffsetMs;
  const box = survey.boxes.find(({ member }) => member.id === id);
  return box?.report.clock && box.report.clock.wallMs - (box.receivedMs ?? nowMs);
}

/**
 * Chooses the site's time. `walls` holds the machines' clocks, and `kept` the site times that boxes already use. This
 * box's value comes first in both lists, so it wins ties.
 */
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
  // No majority of the clocks agrees, so keep a site time that is already in use. If there is none, take the earliest
  // clock, because it does not expire any stored key too early.
  if (kept.length === 0) return isMajority ? Math.min(...walls) : undefined;
  const [going = 0] = near(kept, Math.min(...kept));
  return near(walls, going)[0] ?? going;
}

/** Describes a duration only roughly, so that the status message does not change with each measurement. */
function roughly(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 100) return "seconds";
  if (seconds < 6000) return "minutes";
  return seconds < 2 * 86_400 ? "hours" : `${Math.round(seconds / 86_400)} days`;
}

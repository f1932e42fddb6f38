/**
 * Which box runs `atoll uplink`. It is one, so that the limit on the rate holds for the whole site.
 *
 *   1. Among the boxes that answer, the claim with the highest term wins, and then that of the lowest ID. Others are dropped.
 *   2. If there has been no claim for a while, the lowest ID claims term 0. So a box that returns takes nothing back.
 *   3. While the runner cannot send, its own line or files may be the fault. So the others try the centre now and then.
 *      One that gets in claims the next term, unless the runner recovers soon.
 *
 * This needs no majority and no disk. Boxes that cannot hear each other may both run the tool, which only wastes bytes.
 */

import { backOff } from "../base/backoff.ts";
import { agedUplink, type UplinkStanding, unstartedUplink } from "../resp/uplink-info.ts";
import {
  uplinkCheckEveryMs,
  uplinkGraceMs,
  uplinkOfflineMs,
  uplinkRetryMsMax,
  uplinkRetryMsMin,
  uplinkVacancyMs,
} from "./limits.ts";
import type { UplinkReport } from "./report.ts";
import type { Box, Survey } from "./survey.ts";

/** A time in which one claim of another box sends nothing. */
interface Outage {
  readonly claim: string;
  checkMs: number;
  takeoverMs: number;
}

interface Heard {
  readonly standing: UplinkStanding;
  readonly atMs: number;
}

const noRetry = { atMs: -Infinity, pauseMs: 0 };

export class UplinkDuty {
  /** Undefined while the site has no uplink. */
  report: UplinkReport | undefined;
  /** What the box must have running: the tool, or the tool with `--check`. */
  task: "run" | "check" | undefined;
  /** The name of the box whose claim has won. */
  runner: string | undefined;
  private latest: Heard | undefined;
  /** From the tool before ours, until ours has sent something. */
  private inherited: Heard | undefined;
  private vacantMs: number | undefined;
  private outage: Outage | undefined;
  private retry = noRetry;

  /** The settings have changed, and the box has ended its task. A claim stays, so that the same box continues. */
  follow(hasUplink: boolean): void {
    this.report = hasUplink ? (this.report ?? {}) : undefined;
    if (!hasUplink) this.latest = this.inherited = this.runner = undefined;
    this.task = this.outage = this.vacantMs = undefined;
    this.retry = noRetry;
  }

  standingAt(nowMs: number): UplinkStanding | undefined {
    return this.latest && agedUplink(this.latest.standing, nowMs - this.latest.atMs);
  }

  /** When a round has work even if no report changes. That is in the past while a check runs, or no tool does. */
  get dueMs(): number {
    const { report, outage } = this;
    if (report === undefined) return Infinity;
    if (this.vacantMs !== undefined) return -Infinity;
    if (report.term === undefined)
      return outage === undefined ? Infinity : Math.min(outage.checkMs, outage.takeoverMs);
    return this.task === "run" && report.standing?.state !== "stopped" ? Infinity : -Infinity;
  }

  round({ boxes, own }: Survey, nowMs: number): void {
    if (this.report === undefined) return;
    const able = boxes.filter(
      ({ report }) => report.uplink && !report.isWitness && !report.isStale,
    );
    // The boxes are sorted by ID, and the sort is stable.
    const [winner] = able.filter((box) => termOf(box) >= 0).sort((a, b) => termOf(b) - termOf(a));
    this.runner = winner?.shown;
    this.vacantMs = winner === undefined ? (this.vacantMs ?? nowMs) : undefined;
    if (winner === undefined) {
      const isDue = nowMs - (this.vacantMs ?? nowMs) >= uplinkVacancyMs;
      if (isDue && able[0]?.member.id === own.id) this.claim(0);
    } else if (winner.member.id === own.id) this.task = nowMs < this.retry.atMs ? undefined : "run";
    else {
      this.report = {};
      if (this.task === "run") this.task = undefined;
      this.note(winner.report.uplink?.standing, nowMs);
      if (!own.isWitness) this.standBy(winner, nowMs);
    }
  }

  /** The tool of this box has reported. */
  onStanding(told: UplinkStanding, nowMs: number): void {
    if (told.state === "current" || told.sent > 0) this.inherited = undefined;
    const standing = continued(told, this.inherited, nowMs);
    this.report = { ...this.report, standing };
    this.note(standing, nowMs);
  }

  /** The task's process has ended by itself, or could not start. `cause` says why. */
  onEnded(isSuccess: boolean, cause: string, nowMs: number): void {
    const { task, outage, retry } = this;
    this.task = undefined;
    if (task === "check" && outage !== undefined) {
      outage.checkMs = nowMs + uplinkCheckEveryMs;
      if (isSuccess) outage.takeoverMs = nowMs + uplinkGraceMs;
    }
    if (task !== "run") return;
    const hasLasted = nowMs - retry.atMs > 2 * uplinkRetryMsMax;
    const pauseMs = hasLasted ? uplinkRetryMsMin : backOff(retry.pauseMs, uplinkRetryMsMax);
    this.retry = { atMs: nowMs + pauseMs, pauseMs };
    const before = this.standingAt(nowMs) ?? unstartedUplink(cause);
    const state_seconds = before.state === "stopped" ? before.state_seconds : 0;
    const standing = { ...before, state: "stopped", reason: cause, state_seconds } as const;
    this.inherited ??= this.latest;
    this.report = { ...this.report, standing };
    this.note(standing, nowMs);
  }

  private claim(term: number): void {
    this.report = { term };
    this.inherited = this.latest;
    this.task = "run";
    this.outage = undefined;
    this.retry = noRetry;
  }

  /** Each round brings the runner's standing again. Its age counts from the first. */
  private note(standing: UplinkStanding | undefined, nowMs: number): void {
    if (standing && JSON.stringify(standing) !== JSON.stringify(this.latest?.standing))
      this.latest = { standing, atMs: nowMs };
  }

  private standBy(runner: Box, nowMs: number): void {
    const { uplink, nodes, runId } = runner.report;
    const state = uplink?.standing?.state;
    // A tool finds the site through a node of its own box.
    const isBlind = state === "failing" && nodes.length === 0;
    if (state !== "offline" && state !== "stopped" && !isBlind) {
      this.task = this.outage = undefined;
      return;
    }
    const claim = `${runId} ${termOf(runner)}`;
    if (this.outage?.claim !== claim) {
      const checkMs = nowMs + (state === "stopped" ? 0 : uplinkOfflineMs);
      this.outage = { claim, checkMs, takeoverMs: Infinity };
    }
    if (nowMs >= this.outage.takeoverMs) this.claim(termOf(runner) + 1);
    else this.task = nowMs >= this.outage.checkMs ? "check" : undefined;
  }
}

/** A tool counts from its own start. Without this, restarts and takeovers would hide a long outage. */
function continued(told: UplinkStanding, heard: Heard | undefined, nowMs: number): UplinkStanding {
  if (heard === undefined) return told;
  const { state, state_seconds, lag_seconds, waiting } = heard.standing;
  const seconds = Math.floor((nowMs - heard.atMs) / 1000);
  const isLagging = waiting > 0 && told.waiting > 0;
  return {
    ...told,
    state_seconds: Math.max(told.state_seconds, told.state === state ? state_seconds + seconds : 0),
    lag_seconds: Math.max(told.lag_seconds, isLagging ? lag_seconds + seconds : 0),
  };
}

function termOf({ report }: Box): number {
  return report.uplink?.term ?? -1;
}

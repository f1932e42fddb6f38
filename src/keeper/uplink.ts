/**
 * Elects the box that runs `atoll uplink`. Only one box runs it, so that its rate limit holds for the whole site.
 *
 *   1. Among the boxes that answer, the claim with the highest term wins, and the lowest box ID breaks ties. The other
 *      boxes drop their claims.
 *   2. If no box has claimed the uplink for a while, the box with the lowest ID claims it with term 0. So a box that
 *      comes back does not take the uplink back.
 *   3. If the running uplink cannot send, the cause may be that box's network connection or files. So the other boxes
 *      periodically test the centre. A box that reaches it claims the next term, unless the uplink recovers soon.
 *
 * This needs neither a majority nor a disk. Boxes that cannot reach each other may both run the uplink, which only
 * wastes bandwidth.
 */

import { backOff } from "../base/backoff.ts";
import { type Cause, cause } from "../health/cause.ts";
import { agedUplink, figuresOf, isSending, type UplinkStatus } from "../health/uplink.ts";
import { explainedBy } from "../health/uplink-text.ts";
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

/**
 * A period in which the uplink on another box cannot send, with the times at which this box will test the centre and
 * take over.
 */
interface Outage {
  readonly claim: string;
  checkMs: number;
  takeoverMs: number;
}

interface Heard {
  readonly status: UplinkStatus;
  readonly atMs: number;
}

const noRetry = { atMs: -Infinity, pauseMs: 0 };

export class UplinkDuty {
  /** What this box reports to the others about the uplink. Undefined while the site has no uplink configured. */
  report: UplinkReport | undefined;
  /** The process that this box should be running: `atoll uplink`, `atoll uplink --check`, or none. */
  task: "run" | "check" | undefined;
  /** The name of the box that is elected to run the uplink. */
  runner: string | undefined;
  private latest: Heard | undefined;
  /**
   * The last status of the previous uplink process, on this or another box. It is kept until our process has sent
   * something or is up to date.
   */
  private inherited: Heard | undefined;
  private vacantMs: number | undefined;
  /** When the box that sent `latest` fell silent or lost its claim. The next status from any box clears it. */
  private orphanedMs: number | undefined;
  private outage: Outage | undefined;
  private retry = noRetry;

  /**
   * Called when the uplink settings have changed, after the box has stopped its uplink process. The box keeps its
   * claim, so that the uplink restarts on the same box.
   */
  follow(hasUplink: boolean): void {
    this.report = hasUplink ? (this.report ?? {}) : undefined;
    if (!hasUplink) this.latest = this.inherited = this.runner = undefined;
    this.task = this.outage = this.vacantMs = undefined;
    this.retry = noRetry;
  }

  statusAt(nowMs: number): UplinkStatus | undefined {
    const status = this.latest && agedUplink(this.latest.status, nowMs - this.latest.atMs);
    if (status !== undefined && isSending(status) && this.orphanedMs !== undefined) {
      const state_seconds = Math.max(0, Math.floor((nowMs - this.orphanedMs) / 1000));
      const explanation = explainedBy([cause("uplink-silent", {})]);
      return { ...status, ...explanation, state: "stopped", state_seconds };
    }
    return status;
  }

  /**
   * The time at which the uplink needs a full keeper round even if no report changes. It is in the past while a
   * connection test is running, or while no uplink process is.
   */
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
    // The highest term wins. Ties go to the lowest ID, because the boxes are sorted by ID and the sort is stable.
    const [winner] = able.filter((box) => termOf(box) >= 0).sort((a, b) => termOf(b) - termOf(a));
    this.runner = winner?.shown;
    this.vacantMs = winner === undefined ? (this.vacantMs ?? nowMs) : undefined;
    if (boxes.every((box) => termOf(box) < 0)) this.orphanedMs ??= nowMs;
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

  /** Called with each status report from this box's uplink process. */
  onStatus(told: UplinkStatus, nowMs: number): void {
    if (told.state === "current" || told.sent > 0) this.inherited = undefined;
    const status = continued(told, this.inherited, nowMs);
    this.report = { ...this.report, standing: status };
    this.note(status, nowMs);
  }

  /**
   * Called when the uplink process or its connection test has exited by itself, or could not start. `cause` says why.
   */
  onEnded(isSuccess: boolean, cause: Cause, nowMs: number): void {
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
    const before = this.statusAt(nowMs);
    const state_seconds = before?.state === "stopped" ? before.state_seconds : 0;
    const status = {
      state: "stopped",
      ...figuresOf((name) => before?.[name] ?? 0),
      ...explainedBy([cause]),
      state_seconds,
    } as const;
    this.inherited ??= this.latest;
    this.report = { ...this.report, standing: status };
    this.note(status, nowMs);
  }

  private claim(term: number): void {
    this.report = { term };
    this.inherited = this.latest;
    this.task = "run";
    this.outage = undefined;
    this.retry = noRetry;
  }

  /**
   * Remembers the uplink's latest status. Each round delivers the same status again, so its timestamp is updated only
   * when the status changes.
   */
  private note(status: UplinkStatus | undefined, nowMs: number): void {
    if (status) this.orphanedMs = undefined;
    if (status && JSON.stringify(status) !== JSON.stringify(this.latest?.status))
      this.latest = { status, atMs: nowMs };
  }

  private standBy(runner: Box, nowMs: number): void {
    const checkAfterMs = checkDelayMs(runner);
    if (checkAfterMs === undefined) {
      this.task = this.outage = undefined;
      return;
    }
    const claim = `${runner.report.runId} ${termOf(runner)}`;
    if (this.outage?.claim !== claim)
      this.outage = { claim, checkMs: nowMs + checkAfterMs, takeoverMs: Infinity };
    if (nowMs >= this.outage.takeoverMs) this.claim(termOf(runner) + 1);
    else this.task = nowMs >= this.outage.checkMs ? "check" : undefined;
  }
}

/**
 * Applies rule 3. Returns how long the other boxes wait before they test the centre, or undefined if none of them could
 * do better.
 */
function checkDelayMs(runner: Box): number | undefined {
  const { uplink, nodes } = runner.report;
  const state = uplink?.standing?.state;
  if (state === "stopped") return 0;
  // The uplink reaches the site through a node on its own box. So if it is failing and no node there answers, another
  // box may do better.
  if (state === "offline" || (state === "failing" && nodes.length === 0)) return uplinkOfflineMs;
  return undefined;
}

/**
 * Carries the lag and the time in the current state over from the previous uplink process. Each process counts from its
 * own start, so restarts and takeovers would otherwise hide a long outage.
 */
function continued(told: UplinkStatus, heard: Heard | undefined, nowMs: number): UplinkStatus {
  if (heard === undefined) return told;
  const { state, state_seconds, lag_seconds, waiting } = heard.status;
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

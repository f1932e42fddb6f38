/**
 * Decides when an uplink writes its status record to the centre. The periods are derived from the uplink's timeout,
 * which is one minute by default.
 */
import { periodMsMax } from "../deployment/sites/record.ts";

const timeoutsPerPeriod = 5;
/**
 * The reporting period, in timeouts, while the uplink disconnects on purpose when idle. It is longer than a `Peer` ever
 * stays disconnected, so reports can use connections that are opened anyway.
 */
const timeoutsPerRestingPeriod = 40;
/**
 * This many status changes may be written in quick succession. After that, the limit is one write per timeout period.
 */
const burstMax = 5;
/** The record counts as refused after this many consecutive errors. A single error is normal after a slot has moved. */
const refusalsMin = 2;

export class StatusSchedule {
  private written = { summary: "", atMs: -Infinity, periodMs: 0 };
  private restedMs = -Infinity;
  private allowedMs = -Infinity;
  private hasteAllowedMs = -Infinity;
  private isHastened = false;
  private refusals = 0;

  constructor(
    private readonly intervalMs: number,
    private readonly timeoutMs: number,
  ) {}

  get isRefused(): boolean {
    return this.refusals >= refusalsMin;
  }

  /**
   * Returns the reporting period to announce in a record written now. The centre can expect the next record within that
   * time.
   */
  periodAt(nowMs: number): number {
    const restingMs = this.periodOf(timeoutsPerRestingPeriod);
    return nowMs < this.restedMs + restingMs ? restingMs : this.periodOf(timeoutsPerPeriod);
  }

  /** Records that the uplink is currently disconnected on purpose, which lengthens the reporting period. */
  noteRest(nowMs: number): void {
    this.restedMs = nowMs;
  }

  /**
   * Whether the record should be written now. `summary` encodes the values whose changes are reported at once, without
   * waiting for the end of the period.
   */
  isDue(summary: string, isConnected: boolean, nowMs: number): boolean {
    const { written } = this;
    if (this.isHastened) return true;
    if (nowMs < this.allowedMs || (this.isRefused && !isConnected)) return false;
    const periodMs = isConnected ? this.periodOf(timeoutsPerPeriod) : written.periodMs;
    return summary !== written.summary || nowMs >= written.atMs + periodMs;
  }

  /**
   * Makes a report due now, because a restart before it would cause a false warning. Such reports have a burst of
   * their own, so that they and the changes of the status cannot delay each other.
   */
  hasten(nowMs: number): void {
    this.isHastened = !this.isRefused && nowMs >= this.hasteAllowedMs;
  }

  noteAttempt(nowMs: number): void {
    const earliestMs = nowMs - (burstMax - 1) * this.timeoutMs;
    const after = (allowedMs: number): number => Math.max(allowedMs, earliestMs) + this.timeoutMs;
    if (this.isHastened) this.hasteAllowedMs = after(this.hasteAllowedMs);
    else this.allowedMs = after(this.allowedMs);
    this.isHastened = false;
  }

  noteWritten(summary: string, periodMs: number, nowMs: number): void {
    this.written = { summary, atMs: nowMs, periodMs };
    this.refusals = 0;
  }

  noteRefusal(nowMs: number): void {
    this.refusals++;
    if (this.isRefused) this.allowedMs = nowMs + this.periodOf(timeoutsPerPeriod);
  }

  private periodOf(timeouts: number): number {
    return Math.min(Math.max(this.intervalMs, timeouts * this.timeoutMs), periodMsMax);
  }
}

/** Decides when an uplink writes its status record. All times follow from its timeout, which is one minute by default. */
import { periodMsMax } from "../../deployment/sites/record.ts";

const timeoutsPerPeriod = 5;
/** This exceeds the longest rest of a `Peer`, so the record can use the connections that are made anyway. */
const timeoutsPerRestingPeriod = 40;
/** This many changes may be written at once. After that, it is one for each timeout. */
const burstMax = 5;
/** One refusal is usual after a slot has moved. */
const refusalsMin = 2;

export class StatusSchedule {
  private written = { summary: "", atMs: -Infinity, periodMs: 0 };
  private restedMs = -Infinity;
  private allowedMs = -Infinity;
  private refusals = 0;

  constructor(
    private readonly intervalMs: number,
    private readonly timeoutMs: number,
  ) {}

  get isRefused(): boolean {
    return this.refusals >= refusalsMin;
  }

  /** The time within which a record that is written now promises the next one. */
  periodAt(nowMs: number): number {
    const restingMs = this.periodOf(timeoutsPerRestingPeriod);
    return nowMs < this.restedMs + restingMs ? restingMs : this.periodOf(timeoutsPerPeriod);
  }

  /** The uplink is disconnected on purpose. */
  noteRest(nowMs: number): void {
    this.restedMs = nowMs;
  }

  /** `summary` contains everything whose change should not wait for the end of the period. */
  isDue(summary: string, isConnected: boolean, nowMs: number): boolean {
    const { written } = this;
    if (nowMs < this.allowedMs || (this.isRefused && !isConnected)) return false;
    const periodMs = isConnected ? this.periodOf(timeoutsPerPeriod) : written.periodMs;
    return summary !== written.summary || nowMs >= written.atMs + periodMs;
  }

  noteAttempt(nowMs: number): void {
    const earliestMs = nowMs - (burstMax - 1) * this.timeoutMs;
    this.allowedMs = Math.max(this.allowedMs, earliestMs) + this.timeoutMs;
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

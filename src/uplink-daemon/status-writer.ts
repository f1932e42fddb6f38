/**
 * Keeps the uplink's status record at the centre up to date. Forwarding never waits for this record, and a failure to
 * write it only causes a warning.
 */

import { keyHashSlot } from "../base/redis/hash-slot.ts";
import type { SiteReport } from "../deployment/sites/record.ts";
import { isBehind } from "../deployment/sites/row.ts";
import { type Cause, cause } from "../health/cause.ts";
import { isSending, recordedCode, type UplinkStanding } from "../health/uplink.ts";
import type { Reply } from "../resp/reply.ts";
import { withoutScriptPlace } from "../uplink/refusals.ts";
import { type StatusWrite, statusKeyOf, statusScript, statusWords } from "../uplink/status.ts";
import type { Forwarder } from "./forwarder.ts";
import { HealthWatch, judgeOwnSite } from "./health-watch.ts";
import type { UplinkOptions } from "./options.ts";
import type { Peer } from "./peer.ts";
import { StatusSchedule } from "./status-schedule.ts";

export class StatusWriter {
  private readonly name = crypto.randomUUID().slice(0, 8);
  private readonly schedule: StatusSchedule;
  private readonly health: HealthWatch | undefined;
  private readonly slot: number;
  private isWriting = false;
  private refusal = "";
  private sent = 0;
  private dataMs: number | undefined;
  /** True once the losses of all keys have been added up. */
  private knowsLosses = false;

  constructor(
    private readonly forwarder: Forwarder,
    private readonly options: UplinkOptions,
  ) {
    const { intervalMs, centre, prefix, healthAccess } = options;
    this.schedule = new StatusSchedule(intervalMs, centre.timeoutMs);
    this.slot = keyHashSlot(statusKeyOf(prefix));
    this.health =
      healthAccess &&
      new HealthWatch(() => judgeOwnSite(forwarder.site, healthAccess), centre.timeoutMs);
  }

  get warnings(): Cause[] {
    return this.schedule.isRefused ? [cause("record-refused", { error: this.refusal })] : [];
  }

  /** Writes the status record if it is due. Must be called regularly. */
  async update(standing: UplinkStanding, nowMs: number): Promise<void> {
    const { schedule, health } = this;
    this.noteProgress(standing, nowMs);
    if (standing.state === "offline" || this.isWriting) return;
    void health?.refresh(nowMs);
    const peer = this.forwarder.centre.peerFor(this.slot);
    if (peer === undefined || health?.isPending(nowMs)) return;
    if (peer.isResting) schedule.noteRest(nowMs);
    const report = this.reportOf(standing, nowMs);
    const summary = this.summaryOf(standing, report);
    if (!schedule.isDue(summary, peer.connection !== undefined, nowMs)) return;
    if (peer.connection === undefined) return peer.wake();
    schedule.noteAttempt(nowMs);
    this.isWriting = true;
    const reply = await this.write(peer, report, this.knowsLosses ? "usual" : "early");
    this.isWriting = false;
    if (reply === undefined) return;
    if (reply.type !== "error") return schedule.noteWritten(summary, report.periodMs, nowMs);
    this.forwarder.centre.note(peer, reply);
    this.refusal = withoutScriptPlace(reply.text);
    schedule.noteRefusal(nowMs);
  }

  /** Tells the centre that the uplink was stopped, if there is a connection. */
  async end(standing: UplinkStanding, nowMs: number): Promise<void> {
    this.noteProgress(standing, nowMs);
    const peer = this.forwarder.centre.peerFor(this.slot);
    if (peer !== undefined) await this.write(peer, this.reportOf(standing, nowMs), "last");
  }

  private noteProgress({ sent, state, state_seconds }: UplinkStanding, nowMs: number): void {
    if (sent > this.sent) this.dataMs = nowMs;
    this.sent = sent;
    const isSteady = state !== "offline" && state_seconds * 1000 > this.schedule.periodAt(nowMs);
    this.knowsLosses ||= state === "current" || (isSteady && this.forwarder.discovery.hasPassed);
  }

  private reportOf(standing: UplinkStanding, nowMs: number): SiteReport {
    return {
      periodMs: this.schedule.periodAt(nowMs),
      state: standing.state,
      reason: recordedCode(standing),
      waiting: standing.waiting,
      lagSeconds: standing.lag_seconds,
      health: this.health?.at(nowMs),
    };
  }

  /**
   * Returns a string whose change triggers an early report. It omits values that change with every batch, such as the
   * alternation between `current` and `behind`.
   */
  private summaryOf(standing: UplinkStanding, report: SiteReport): string {
    return [
      isSending(standing),
      isBehind(report),
      report.reason,
      standing.lost,
      standing.sent > 0,
      this.knowsLosses,
      report.health?.verdict,
      report.health?.causes,
    ].join();
  }

  private write(
    peer: Peer,
    report: SiteReport,
    phase: StatusWrite["phase"],
  ): Promise<Reply | undefined> {
    const words = statusWords(this.options.prefix, {
      report: JSON.stringify(report),
      writer: this.name,
      dataAgeMs: this.dataMs && Math.round(performance.now() - this.dataMs),
      lost: this.forwarder.ledger.lost,
      phase,
    });
    return this.forwarder.line.run(peer, statusScript, words);
  }
}

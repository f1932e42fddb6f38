/**
 * Keeps the uplink's status record at the centre up to date. Forwarding never waits for this record, and a failure to
 * write it only causes a warning.
 *
 * A report without a reason tells the centre that all is well, so it needs evidence: the record is this site's, all
 * keys are counted, the age of the backlog is known, and the clocks agree. Whatever is missing becomes the reason.
 */

import { keyHashSlot } from "../base/redis/hash-slot.ts";
import type { SiteReport } from "../deployment/sites/record.ts";
import { isBehind } from "../deployment/sites/row.ts";
import { type Cause, cause, groupOf } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { isSending, recordedCode, type UplinkStatus } from "../health/uplink.ts";
import { promptWord } from "../uplink/command-words.ts";
import { withoutScriptPlace } from "../uplink/refusals.ts";
import {
  type Claims,
  parseStatusReply,
  type StatusReply,
  type StatusWrite,
  statusKeyOf,
  statusScript,
  statusWords,
} from "../uplink/status.ts";
import { ClockWatch } from "./clock-watch.ts";
import { type Evidence, evidenceOf } from "./evidence.ts";
import type { Forwarder } from "./forwarder.ts";
import { HealthWatch, judgeOwnSite } from "./health-watch.ts";
import { LossStore } from "./loss-store.ts";
import type { UplinkOptions } from "./options.ts";
import { Ownership, type Role } from "./ownership.ts";
import type { Peer } from "./peer.ts";
import { StatusSchedule } from "./status-schedule.ts";

/** A report carries at most this many totals of losses. */
const lossesMax = 64;
/** The longest time for which a new process delays its first report in order to count its keys. */
const startMsMax = 15_000;
/** If the site answers within this time, the first report need not wait for the next check. */
const siteWaitMsMax = 100;
/** A process that stops must leave most of its last second to the report. */
const lastCheckMsMax = 300;

/** The uplink's status and the evidence for it, taken at the same time. */
interface Moment {
  readonly status: UplinkStatus;
  readonly evidence: Evidence;
  readonly nowMs: number;
}

export class StatusWriter {
  readonly clocks: ClockWatch;
  private readonly name = crypto.randomUUID().slice(0, 8);
  private readonly startedMs = performance.now();
  private readonly schedule: StatusSchedule;
  private readonly health: HealthWatch | undefined;
  private readonly ownership: Ownership;
  private readonly store: LossStore;
  private readonly slot: number;
  private isWriting = false;
  private areDeletedKeysChecked = true;
  private refusal = "";
  private sent = 0;
  private dataMs: number | undefined;
  /** The record's claims, `loss_sum` and `caught_at`, as of the last reply. The time is by `performance.now()`. */
  private claims: Claims | undefined;
  private repliedMs = 0;
  private lossSum = 0;
  private caughtUpMs: number | undefined;
  private role: Role | undefined;

  constructor(
    private readonly forwarder: Forwarder,
    private readonly options: UplinkOptions,
  ) {
    const { intervalMs, site, centre, prefix, healthAccess } = options;
    this.schedule = new StatusSchedule(intervalMs, centre.timeoutMs);
    this.ownership = new Ownership(this.name, centre.timeoutMs, options.place);
    this.clocks = new ClockWatch(site.timeoutMs);
    this.store = new LossStore(forwarder, options);
    this.slot = keyHashSlot(statusKeyOf(prefix));
    this.health =
      healthAccess &&
      new HealthWatch(() => judgeOwnSite(forwarder.site, healthAccess), centre.timeoutMs);
  }

  get warnings(): Cause[] {
    if (this.forwarder.centre.problem !== undefined && this.store.hasUnsaved)
      return [cause("losses-unsaved", {}, remedy("grant-losses"))];
    if (this.schedule.isRefused) return [cause("record-refused", { error: this.refusal })];
    if (!this.role?.rival) return [];
    const code = this.role.kind === "owner" ? "record-contested" : "record-foreign";
    const key = promptWord(statusKeyOf(this.options.prefix));
    const accepting = [remedy("accept-site", { key }), remedy("accept-any-site", { key })];
    return [cause(code, {}, remedy("own-prefix"), ...accepting)];
  }

  /** When the centre last had everything according to the record, if that is known and concerns this site. */
  get recordedCatchUpMs(): number | undefined {
    return this.role?.kind === "owner" ? this.caughtUpMs : undefined;
  }

  /** Writes the status record if it is due. Must be called regularly. */
  async update(status: UplinkStatus, nowMs: number): Promise<void> {
    const { site, centre } = this.forwarder;
    this.noteProgress(status, nowMs);
    const storing = this.store.sync(nowMs);
    if (status.state === "offline" || this.isWriting) return;
    void this.health?.refresh(nowMs);
    const timing = this.clocks.refresh(site.primaries, nowMs);
    const peer = centre.peerFor(this.slot);
    if (peer === undefined) return;
    if (peer.isResting) this.schedule.noteRest(nowMs);
    const moment = { status, evidence: evidenceOf(this.forwarder), nowMs };
    this.isWriting = true;
    if (this.mustRead(nowMs) && this.maySend(peer, "read", nowMs)) {
      const reply = await this.request(peer, { phase: "read" });
      if (reply === undefined) this.schedule.noteAttempt(nowMs);
      await Promise.race([Promise.all([storing, timing]), Bun.sleep(siteWaitMsMax)]);
    }
    await this.writeIfDue(peer, moment);
    this.isWriting = false;
  }

  /** Tells the centre that the uplink was stopped, if there is a connection. */
  async end(status: UplinkStatus, nowMs: number): Promise<void> {
    this.noteProgress(status, nowMs);
    const peer = this.forwarder.centre.peerFor(this.slot);
    const moment = { status, evidence: evidenceOf(this.forwarder), nowMs };
    const role = this.updateRole(moment);
    const saving = this.store.sync(Infinity);
    if (peer !== undefined && (role?.kind === "owner" || role?.kind === "blind")) {
      await this.checkDeletedKeys(role, lastCheckMsMax);
      await this.request(peer, { ...this.writeOf(moment, role), phase: "last" });
    }
    await saving;
    await this.store.sync(Infinity);
  }

  /** A process that may not write would otherwise never notice that the claims have changed. */
  private mustRead(nowMs: number): boolean {
    const isStale = nowMs >= this.repliedMs + this.schedule.periodAt(nowMs);
    return this.claims === undefined || (this.role?.kind === "waiting" && isStale);
  }

  private noteProgress({ sent }: UplinkStatus, nowMs: number): void {
    if (sent > this.sent) this.dataMs = nowMs;
    this.sent = sent;
  }

  private updateRole({ evidence, nowMs }: Moment): Role | undefined {
    this.role = this.claims && this.ownership.roleAt(this.claims, evidence, nowMs);
    return this.role;
  }

  /** Returns whether a request may be sent now. If only the connection is missing, it is opened for the next time. */
  private maySend(peer: Peer, summary: string, nowMs: number): boolean {
    if (!this.schedule.isDue(summary, peer.connection !== undefined, nowMs)) return false;
    if (peer.connection === undefined) {
      peer.wake();
      return false;
    }
    return true;
  }

  private async writeIfDue(peer: Peer, moment: Moment): Promise<void> {
    const { status, nowMs } = moment;
    const role = this.updateRole(moment);
    if (role === undefined || role.kind === "waiting" || this.health?.isPending(nowMs)) return;
    // Counting usually takes a moment, and is not worth a warning after every start.
    const isStarting = isSending(status) && nowMs < this.startedMs + startMsMax;
    if (isStarting && !this.isCounted(moment, role)) return;
    const { ledger, deletedKeys } = this.forwarder;
    const needsReceipts = role.kind === "owner" && deletedKeys.receipts.areOutdated;
    if (ledger.census.isOutdated || needsReceipts || !this.areDeletedKeysChecked)
      this.schedule.hasten(nowMs);
    if (!this.maySend(peer, this.summaryOf(moment, role), nowMs)) return;
    this.schedule.noteAttempt(nowMs);
    await this.checkDeletedKeys(role, this.options.centre.timeoutMs / 2);
    let summary = this.summaryOf(moment, role);
    for (;;) {
      const reply = await this.request(peer, this.writeOf(moment, role));
      if (reply === undefined || reply.claims !== undefined) return;
      // A new process repeats all totals, and any of them may be news. Once one is, the others can wait.
      const hasMore = role.kind === "owner" && ledger.toReport(1).length > 0;
      if (!hasMore || reply.sum > reply.formerSum) break;
      summary = this.summaryOf(moment, role);
    }
    this.schedule.noteWritten(summary, this.schedule.periodAt(nowMs), nowMs);
  }

  private async checkDeletedKeys({ kind }: Role, waitMs: number): Promise<void> {
    this.areDeletedKeysChecked = await this.forwarder.deletedKeys.check(waitMs, kind === "owner");
  }

  private isCounted({ evidence }: Moment, { kind }: Role): boolean {
    return evidence.isCounted && this.store.isLoaded && this.clocks.knowsSite && kind !== "blind";
  }

  private reportOf(moment: Moment, role: Role): SiteReport {
    const { status, evidence, nowMs } = moment;
    const health = this.health?.at(nowMs);
    const sinceMs = evidence.knowsLag ? nowMs : (this.recordedCatchUpMs ?? nowMs);
    // If the uplink has no reason of its own, the first warning of a healthy site is the reason.
    const warning = health?.verdict === "healthy" ? health.causes[0] : undefined;
    return {
      periodMs: this.schedule.periodAt(nowMs),
      state: status.state,
      reason: recordedCode(status) || (this.doubtOf(moment, role) ?? warning ?? ""),
      waiting: status.waiting,
      lagSeconds: Math.max(status.lag_seconds, Math.floor((nowMs - sinceMs) / 1000)),
      health,
    };
  }

  private get mayHaveMoreLosses(): boolean {
    const { ledger } = this.forwarder;
    return !this.areDeletedKeysChecked || ledger.toReport(lossesMax + 1).length > lossesMax;
  }

  /** Returns the code for the evidence that is missing, if any. */
  private doubtOf(moment: Moment, role: Role): string | undefined {
    const [clock] = this.clocks.warnings;
    if (clock !== undefined) return groupOf(clock);
    if (role.rival !== "") return "shared-prefix";
    if (this.mayHaveMoreLosses || !this.isCounted(moment, role)) return "uncounted";
    return moment.evidence.knowsLag || this.caughtUpMs !== undefined ? undefined : "lag-unknown";
  }

  /**
   * Returns a string whose change triggers an early report. It omits values that change with every batch, such as the
   * alternation between `current` and `behind`.
   */
  private summaryOf(moment: Moment, role: Role): string {
    const { status, evidence } = moment;
    const report = this.reportOf(moment, role);
    return [
      isSending(status),
      isBehind(report),
      report.reason,
      this.forwarder.ledger.lost,
      status.sent > 0,
      evidence.knowsLag,
      role.kind,
      this.ownership.revision,
      report.health?.verdict,
      report.health?.causes,
    ].join();
  }

  private writeOf(moment: Moment, claims: Role): StatusWrite {
    if (claims.kind === "stranger") return { phase: "rival", claims };
    const { ledger } = this.forwarder;
    const report = JSON.stringify(this.reportOf(moment, claims));
    const write: StatusWrite = { phase: "usual", claims, report, writer: this.name };
    if (claims.kind !== "owner") return write;
    const isSettled = ledger.waiting === 0 && !this.mayHaveMoreLosses;
    const knowsCensus = moment.evidence.isCounted && this.store.isLoaded;
    return {
      ...write,
      dataAgeMs: this.dataMs && Math.round(performance.now() - this.dataMs),
      lagMs: moment.evidence.knowsLag ? 1000 * moment.status.lag_seconds : undefined,
      lost: ledger.lost,
      losses: ledger.toReport(lossesMax),
      census: knowsCensus ? ledger.census.propose(isSettled) : undefined,
    };
  }

  /** Runs the script, and remembers what it tells about the record. Returns undefined if it has failed. */
  private async request(peer: Peer, write: StatusWrite): Promise<StatusReply | undefined> {
    const { line, centre, ledger, deletedKeys } = this.forwarder;
    const askedMs = performance.now();
    const words = statusWords(this.options.prefix, { ...write, expected: this.claims });
    const reply = await line.run(peer, statusScript, words);
    if (reply === undefined) return undefined;
    if (reply.type === "error") {
      centre.note(peer, reply);
      this.refusal = withoutScriptPlace(reply.text);
      this.schedule.noteRefusal(askedMs);
      return undefined;
    }
    const status = parseStatusReply(reply);
    this.clocks.noteCentre(status.timeMs, askedMs);
    deletedKeys.receipts.adopt(status.receipt ?? "");
    this.claims = status.claims ?? write.claims;
    this.caughtUpMs = status.lagMs === undefined ? undefined : askedMs - status.lagMs;
    if (status.formerSum < this.lossSum) ledger.reportAgain();
    this.repliedMs = askedMs;
    this.lossSum = status.sum;
    if (status.claims !== undefined) return status;
    ledger.census.hasDeletedKeys ||= status.hasGap && this.role?.kind === "owner";
    ledger.noteReported(write.losses ?? []);
    if (write.census !== undefined) ledger.census.noteWritten(write.census);
    return status;
  }
}

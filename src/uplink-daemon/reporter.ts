/**
 * Computes the status of an uplink, and reports it to the log, to the centre, and to either the site's nodes or the box
 * that runs the uplink.
 */

import { toByteText } from "../base/bytes/bytes.ts";
import { printableUnicode } from "../base/text/printable.ts";
import { type Cause, cause } from "../health/cause.ts";
import { type UplinkStatus, uplinkReportMs, uplinkText } from "../health/uplink.ts";
import { explainedBy, explanationText, shownKey, withTexts } from "../health/uplink-text.ts";
import { wordsOfUplink } from "../resp/uplink-info.ts";
import { writeText } from "../terminal/visible.ts";
import { type Findings, findingsOf } from "./findings.ts";
import type { Forwarder } from "./forwarder.ts";
import type { Key } from "./key.ts";
import type { UplinkOptions } from "./options.ts";
import { StatusWriter } from "./status-writer.ts";

/** Data may wait this long for the centre's confirmation before the uplink counts as behind. */
const graceMs = 10_000;
const noticeLengthMax = 400;
/** The maximum number of distinct notices that can be waiting to be logged. */
const noticesMax = 16;
/**
 * The minimum time between log lines about losses, between warnings, and between lines that give a new reason for an
 * unchanged state.
 */
const logPauseMs = 60_000;

type Verdict = Pick<UplinkStatus, "state" | "reason" | "causes">;

export class Reporter {
  private state: UplinkStatus["state"] | undefined;
  private isCut = false;
  private hasEnded = false;
  private sinceMs = performance.now();
  private told: UplinkStatus | undefined;
  private toldMs = performance.now();
  private logged = { state: "", reason: "", atMs: -Infinity, lost: 0, lostAtMs: -Infinity };
  /**
   * The notices waiting to be logged. Maps each message to the first key that it concerned and the number of
   * occurrences.
   */
  private readonly notices = new Map<string, { readonly key: string; readonly count: number }>();
  private loggedWarnings: readonly string[] = [];
  private noticedMs = -Infinity;
  private readonly status: StatusWriter;

  constructor(
    private readonly forwarder: Forwarder,
    private readonly options: UplinkOptions,
  ) {
    this.status = new StatusWriter(forwarder, options);
    forwarder.onNotice = ({ track }, text) => {
      const { key = track.source.key, count = 0 } = this.notices.get(text) ?? {};
      if (count > 0 || this.notices.size < noticesMax)
        this.notices.set(text, { key, count: count + 1 });
    };
  }

  /**
   * Updates and reports the status, and must be called regularly. Just after startup, it reports nothing until the
   * states of the site and the centre are known or a report is due.
   */
  check(): void {
    if (this.hasEnded) return;
    const { centre, site, discovery } = this.forwarder;
    const nowMs = performance.now();
    const isDue = nowMs >= this.toldMs + uplinkReportMs - 1000;
    const knowsCentre = centre.problem !== undefined || centre.isReached;
    const knowsSite = discovery.hasPassed || (site.problem ?? discovery.problem) !== undefined;
    if (this.state === undefined && !isDue && !(knowsCentre && knowsSite)) return;
    const findings = this.findingsAt(nowMs);
    const verdict = this.verdict(findings, nowMs);
    const before = this.state;
    // A proxy may close an idle connection, which is then reopened at once. So report `offline` only if two consecutive
    // checks find it.
    const wasCut = this.isCut;
    this.isCut = verdict.state === "offline";
    if (this.isCut && !wasCut && before !== undefined) return;
    if (verdict.state !== before) {
      this.state = verdict.state;
      this.sinceMs = nowMs;
    }
    const status = this.statusOf(verdict, findings, nowMs);
    void this.status.update(status, nowMs);
    this.log(status, before, nowMs);
    const warnings = findings.warnings.map((each) => explanationText(explainedBy([decoded(each)])));
    this.logNotices(warnings, explanationText(status), nowMs);
    if (verdict.state === before && !isDue && !this.isNews(status)) return;
    this.toldMs = nowMs;
    void this.tell(status);
  }

  tellEnd(): Promise<unknown> {
    this.sinceMs = performance.now();
    const verdict = verdictOf("stopped", cause("uplink-stopped", {}));
    const status = this.statusOf(verdict, this.findingsAt(this.sinceMs), this.sinceMs);
    this.hasEnded = true;
    return Promise.all([this.tell(status), this.status.end(status, this.sinceMs)]);
  }

  private findingsAt(nowMs: number): Findings {
    const findings = findingsOf(this.forwarder, this.options, nowMs);
    const { clocks, warnings } = this.status;
    return { ...findings, warnings: [...clocks.warnings, ...findings.warnings, ...warnings] };
  }

  /**
   * Whether the status has changed enough to be reported at once. In the state `current`, the size of the backlog
   * changes constantly, so it can wait for the next regular report.
   */
  private isNews({ state, reason, keys, waiting, lost }: UplinkStatus): boolean {
    const { told } = this;
    if (told === undefined || reason !== told.reason || keys !== told.keys || lost !== told.lost)
      return true;
    return waiting !== told.waiting && (state !== "current" || waiting === 0 || told.waiting === 0);
  }

  private async tell(status: UplinkStatus): Promise<unknown> {
    this.told = status;
    if (this.options.hasProgress) return writeText(1, `${JSON.stringify(status)}\n`);
    // The replies are ignored, so it does no harm if a server does not know this command.
    const command = [
      "UPLINK",
      "REPORT",
      "name",
      this.options.prefix,
      ...wordsOfUplink(status).map(toByteText),
    ];
    return Promise.all(this.forwarder.site.primaries.map((peer) => peer.connection?.call(command)));
  }

  private verdict({ troubles, warnings }: Findings, nowMs: number): Verdict {
    const { centre, site, discovery, keys, verifier } = this.forwarder;
    const ofSite = site.problem ?? discovery.problem;
    if (centre.problem !== undefined || !centre.isReached)
      return verdictOf("offline", centre.problem ?? cause("centre-silent", {}), ofSite);
    if (ofSite) return verdictOf("failing", ofSite);
    if (troubles[0] !== undefined) return verdictOf("failing", troubles[0]);
    const lateMs = nowMs - graceMs;
    const isBehind = ({ track, behindMs = nowMs }: Key): boolean =>
      behindMs < lateMs ||
      (this.state !== "current" && (track.hasBacklog || !track.copy.isVerified));
    const state =
      !discovery.hasPassed || keys.values().some((key) => isBehind(key) || verifier.isInDoubt(key))
        ? "behind"
        : "current";
    return verdictOf(state, warnings[0]);
  }

  private statusOf(verdict: Verdict, findings: Findings, nowMs: number): UplinkStatus {
    const { keys, sent, line, ledger } = this.forwarder;
    let { waiting } = ledger;
    let behindMs = nowMs;
    for (const key of keys.values()) {
      waiting += key.track.waiting;
      if (key.behindMs === undefined) continue;
      const recordedMs = key.knowsLag ? undefined : this.status.recordedCatchUpMs;
      behindMs = Math.min(behindMs, key.behindMs, recordedMs ?? nowMs);
    }
    return {
      ...verdict,
      state_seconds: Math.floor((nowMs - this.sinceMs) / 1000),
      lag_seconds: Math.floor((nowMs - behindMs) / 1000),
      keys: keys.size,
      failing_keys: findings.failingKeys,
      waiting,
      lost: ledger.lost,
      sent,
      sent_bytes: line.sentBytes,
      warnings: findings.warnings.length,
    };
  }

  /**
   * Logs the pending notices and new warnings. The status shows only one reason, so each of the other warnings is
   * written to the log once.
   */
  private logNotices(warnings: readonly string[], reason: string, nowMs: number): void {
    if (nowMs < this.noticedMs + logPauseMs) return;
    const lines = warnings.filter((each) => each !== reason && !this.loggedWarnings.includes(each));
    for (const [text, { key, count }] of this.notices)
      lines.push(
        printableUnicode(`${shownKey(key, count - 1)}: ${text}`.slice(0, noticeLengthMax)),
      );
    for (const line of lines) writeText(2, `Warning: ${line}.\n`);
    if (lines.length > 0) this.noticedMs = nowMs;
    this.loggedWarnings = warnings;
    this.notices.clear();
  }

  private log(status: UplinkStatus, before: Verdict["state"] | undefined, nowMs: number): void {
    const { state, reason, lost } = status;
    const { logged } = this;
    // Every burst of data briefly puts the uplink in the state `behind`, so a change from `current` to `behind` is not
    // logged.
    const isBurst = state === "behind" && logged.state === "current";
    const lasting = isBurst ? "current" : state;
    const hasChanged = lasting !== logged.state || reason !== logged.reason;
    const isNew = hasChanged && (state !== before || nowMs > logged.atMs + logPauseMs);
    if (isNew) {
      Object.assign(logged, { state: lasting, reason, atMs: nowMs });
      writeText(2, `The uplink is ${uplinkText(status, status.state_seconds > 0)}.\n`);
    }
    if (lost > logged.lost && nowMs > logged.lostAtMs + logPauseMs) {
      Object.assign(logged, { lost, lostAtMs: nowMs });
      const { lossyKey } = this.forwarder.ledger;
      const origin =
        lossyKey && `, most recently from the key ${printableUnicode(shownKey(lossyKey))}`;
      writeText(
        2,
        `So far, ${lost} entries and samples were lost without being stored at the centre${origin}.\n`,
      );
    }
  }
}

/** Inside the uplink, names and errors have one character per byte. The commands of remedies are ASCII. */
function decoded(found: Cause): Cause {
  return withTexts(found, printableUnicode);
}

function verdictOf(state: Verdict["state"], ...causes: (Cause | undefined)[]): Verdict {
  return { state, ...explainedBy(causes.filter((each) => each !== undefined).map(decoded)) };
}

/** Sums up how an uplink is doing, and tells its log, and the site's nodes or its box. */
import { toByteText } from "../../base/bytes.ts";
import { printableUnicode } from "../../base/printable.ts";
import {
  type UplinkStanding,
  uplinkReportMs,
  uplinkText,
  wordsOfUplink,
} from "../../resp/uplink-info.ts";
import { writeText } from "../../terminal/visible.ts";
import { type Forwarder, keysMax } from "./forwarder.ts";
import type { Key } from "./key.ts";
import type { UplinkOptions } from "./options.ts";

/** An item that was read less long ago is on its usual way. */
const graceMs = 10_000;
/** A key is failing from so many failures in a row. */
const failuresMin = 2;
const reasonLengthMax = 300;
const shownKeyLengthMax = 80;
/** Between lines about losses, and about a new reason for the same state. */
const logPauseMs = 60_000;

type Verdict = Pick<UplinkStanding, "state" | "reason">;

export class Reporter {
  private state: UplinkStanding["state"] | undefined;
  private isCut = false;
  private sinceMs = performance.now();
  private told: UplinkStanding | undefined;
  private toldMs = performance.now();
  private logged = { trouble: "", atMs: -Infinity, lost: 0, lostAtMs: -Infinity };

  constructor(
    private readonly forwarder: Forwarder,
    private readonly options: UplinkOptions,
  ) {}

  /** Must be called regularly. It is silent in the first moments, until there is something to say. */
  check(): void {
    const { centre, site, discovery } = this.forwarder;
    const nowMs = performance.now();
    const isDue = nowMs >= this.toldMs + uplinkReportMs - 1000;
    const knowsCentre = centre.problem !== undefined || centre.isReached;
    const knowsSite = discovery.hasPassed || (site.problem ?? discovery.problem) !== undefined;
    if (this.state === undefined && !isDue && !(knowsCentre && knowsSite)) return;
    const verdict = this.verdict(nowMs);
    const before = this.state;
    // A proxy may close an idle connection, which is back at once. So it takes two checks to be offline.
    const wasCut = this.isCut;
    this.isCut = verdict.state === "offline";
    if (this.isCut && !wasCut && before !== undefined) return;
    if (verdict.state !== before) [this.state, this.sinceMs] = [verdict.state, nowMs];
    const standing = this.standing(verdict, nowMs);
    this.log(standing, before, nowMs);
    if (verdict.state === before && !isDue && !this.isNews(standing)) return;
    this.toldMs = nowMs;
    void this.tell(standing);
  }

  tellEnd(): Promise<unknown> {
    this.sinceMs = performance.now();
    return this.tell(this.standing({ state: "stopped", reason: "it was stopped" }, this.sinceMs));
  }

  /** The figures of an uplink that is current change all the time, and can wait for the next report. */
  private isNews({ state, reason, keys, waiting, lost }: UplinkStanding): boolean {
    const { told } = this;
    if (told === undefined || reason !== told.reason || keys !== told.keys || lost !== told.lost)
      return true;
    return waiting !== told.waiting && (state !== "current" || waiting === 0);
  }

  private async tell(standing: UplinkStanding): Promise<unknown> {
    this.told = standing;
    if (this.options.hasProgress) return writeText(1, `${JSON.stringify(standing)}\n`);
    // A server without this command is no trouble.
    const command = [
      "UPLINK",
      "REPORT",
      "name",
      this.options.prefix,
      ...wordsOfUplink(standing).map(toByteText),
    ];
    return Promise.all(this.forwarder.site.primaries.map((peer) => peer.connection?.call(command)));
  }

  private verdict(nowMs: number): Verdict {
    const { centre, site, discovery, keys } = this.forwarder;
    const all = [...keys.values()];
    const siteProblem = site.problem ?? discovery.problem;
    const ofSite = siteProblem && `the site cannot be read: ${siteProblem}`;
    if (centre.problem !== undefined || !centre.isReached)
      return troubled(
        "offline",
        [centre.problem ?? "no reply yet", ofSite].filter(Boolean).join("; "),
      );
    if (ofSite) return troubled("failing", ofSite);
    const failing = all.filter((key) => this.troubleOf(key) !== undefined);
    const [first] = failing;
    if (first !== undefined) {
      const others = failing.length > 1 ? `, and ${failing.length - 1} more` : "";
      const name = first.track.source.key.slice(0, shownKeyLengthMax);
      return troubled("failing", `${name}${others}: ${this.troubleOf(first)}`);
    }
    if (keys.size > keysMax) return troubled("failing", `more than ${keysMax} keys match`);
    const lateMs = nowMs - graceMs;
    const isBehind = ({ track, behindMs = nowMs }: Key): boolean =>
      behindMs < lateMs || (this.state !== "current" && (track.hasBacklog || !track.isVerified));
    return { state: !discovery.hasPassed || all.some(isBehind) ? "behind" : "current", reason: "" };
  }

  private troubleOf({ failure, connection, centreSlot }: Key): string | undefined {
    if (failure !== undefined && failure.count >= failuresMin)
      return `at the ${failure.end}: ${failure.reason}`;
    const { centre } = this.forwarder;
    if (centre.problem !== undefined || (connection && !connection.loss)) return undefined;
    return centre.peerFor(centreSlot)?.trouble;
  }

  private standing(verdict: Verdict, nowMs: number): UplinkStanding {
    const { keys, sent, line, ledger } = this.forwarder;
    let [waiting, failing, behindMs] = [ledger.waiting, 0, nowMs];
    for (const key of keys.values()) {
      waiting += key.track.waiting;
      if (this.troubleOf(key) !== undefined) failing++;
      behindMs = Math.min(behindMs, key.behindMs ?? nowMs);
    }
    return {
      ...verdict,
      warnings: 0,
      state_seconds: Math.floor((nowMs - this.sinceMs) / 1000),
      lag_seconds: Math.floor((nowMs - behindMs) / 1000),
      ...{
        keys: keys.size,
        failing_keys: failing,
        waiting,
        lost: ledger.lost,
        sent,
        sent_bytes: line.sentBytes,
      },
    };
  }

  private log(standing: UplinkStanding, before: Verdict["state"] | undefined, nowMs: number): void {
    const { state, reason, lost } = standing;
    const { logged } = this;
    // Each burst puts an uplink behind, so that is logged only on the way from trouble.
    const trouble = state === "behind" && logged.trouble === "current" ? "current" : state + reason;
    const isNew =
      trouble !== logged.trouble && (state !== before || nowMs > logged.atMs + logPauseMs);
    if (isNew) {
      Object.assign(logged, { trouble, atMs: nowMs });
      writeText(2, `The uplink is ${uplinkText(standing).replace(/^(\w+) for 0 s/, "$1")}.\n`);
    }
    if (lost > logged.lost && nowMs > logged.lostAtMs + logPauseMs) {
      Object.assign(logged, { lost, lostAtMs: nowMs });
      const key = printableUnicode(this.forwarder.ledger.lossyKey.slice(0, shownKeyLengthMax));
      writeText(2, `So far, ${lost} entries and samples were lost unsent, the last of ${key}.\n`);
    }
  }
}

function troubled(state: Verdict["state"], reason: string): Verdict {
  // An error in a script ends with its place, which tells a user nothing.
  const short = reason.replace(/\.? script: \w+, on @.*/, "").replace(/\.$/, "");
  return { state, reason: printableUnicode(short.slice(0, reasonLengthMax)) };
}

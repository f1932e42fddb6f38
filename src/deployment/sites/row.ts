/**
 * Computes one site's row in the centre's list of sites. It uses only that site's status record and the centre's time,
 * so no other site can influence the row.
 */
import { dayMs, durationText } from "../../base/text/duration.ts";
import { reasonText } from "./reasons.ts";
import type { SiteHealth, SiteRecord, SiteReport } from "./record.ts";

/** From the worst to the mildest. Programs read these names, and docs/reference/sites.md explains them. */
export const siteConditions = [
  "silent",
  "down",
  "stopped",
  "losing",
  "failing",
  "at-risk",
  "behind",
  "warning",
  "unreadable",
  "no-record",
] as const;
export type SiteCondition = (typeof siteConditions)[number];

export const periodsUntilSilent = 3;
const periodsUntilBehind = 2;
/** After a failover, the centre's clock may be a little behind the clock that has dated a record. */
const futureMsMax = 60_000;

/** Null means unknown. All texts are printable ASCII, but a prefix may contain markup such as `<b>`. */
export interface SiteRow {
  readonly prefix: string;
  /** The worst of `conditions`. */
  readonly status: SiteCondition | "ok";
  readonly conditions: readonly SiteCondition[];
  /** Explains the conditions in one line, which may be empty. */
  readonly text: string;
  readonly heardAgeSeconds: number | null;
  readonly silentAfterSeconds: number | null;
  readonly dataAgeSeconds: number | null;
  readonly state: SiteReport["state"] | null;
  readonly reason: string | null;
  readonly waiting: number | null;
  readonly lagSeconds: number | null;
  readonly lost: number | null;
  readonly lossAgeSeconds: number | null;
  /** Also null for a silent or stopped site, whose last verdict says nothing about the present. */
  readonly verdict: SiteHealth["verdict"] | null;
  readonly causes: readonly string[];
  /** Present only for a site that is small by choice. */
  readonly small?: string | undefined;
  readonly release: string | null;
  readonly backupAgeSeconds: number | null;
}

/** The explanation of each condition that holds. */
type Explanations = Partial<Record<SiteCondition, string>>;

/** `nowMs` is the time of the node that holds the record. */
export function judgeSite(prefix: string, record: SiteRecord, nowMs: number): SiteRow {
  const { report } = record;
  const ageOf = (atMs: number | undefined): number | null =>
    atMs === undefined || atMs > nowMs + futureMsMax
      ? null
      : Math.floor(Math.max(0, nowMs - atMs) / 1000);
  const silentAfterMs = periodsUntilSilent * report.periodMs;
  const heardAgeSeconds = ageOf(record.heardAtMs);
  const lossAgeSeconds = ageOf(record.lostAtMs);
  const isSilent = heardAgeSeconds === null || nowMs - record.heardAtMs > silentAfterMs;
  const health = isSilent || report.state === "stopped" ? undefined : report.health;
  const found = isSilent ? explainSilence(report, heardAgeSeconds) : explainReport(report, health);
  if (lossAgeSeconds !== null && lossAgeSeconds * 1000 < dayMs)
    found.losing = `data loss was reported ${durationText(lossAgeSeconds)} ago`;
  if (record.hasRival)
    found.failing = [found.failing, reasonText("record-contested")].filter(Boolean).join("; ");
  const conditions = siteConditions.filter((each) => each in found);
  const texts = conditions.map((each) => found[each]);
  if (health?.small !== undefined) texts.push(reasonText(health.small));
  const backupAge = report.health?.backupAgeSeconds;
  return {
    prefix,
    status: conditions[0] ?? "ok",
    conditions,
    text: texts.join("; "),
    heardAgeSeconds,
    silentAfterSeconds: Math.ceil(silentAfterMs / 1000),
    dataAgeSeconds: ageOf(record.dataAtMs),
    state: report.state,
    reason: report.reason || null,
    waiting: report.waiting,
    lagSeconds: report.lagSeconds,
    lost: record.lost,
    lossAgeSeconds,
    verdict: health?.verdict ?? null,
    causes: health?.causes ?? [],
    ...(health?.small !== undefined && { small: health.small }),
    release: report.health?.release ?? null,
    backupAgeSeconds:
      backupAge === undefined || heardAgeSeconds === null ? null : backupAge + heardAgeSeconds,
  };
}

/** Data that only waits for the next interval does not put a site behind. */
export function isBehind({ lagSeconds, periodMs }: SiteReport): boolean {
  return lagSeconds * 1000 > periodsUntilBehind * periodMs;
}

function explainSilence({ state }: SiteReport, heardAgeSeconds: number | null): Explanations {
  if (heardAgeSeconds === null)
    return {
      silent: "its record is dated in the future; the centre's clock may have been set back",
    };
  const cause = state === "stopped" ? ", since its uplink was stopped" : "";
  return { silent: `not heard from for ${durationText(heardAgeSeconds)}${cause}` };
}

function explainReport(report: SiteReport, health: SiteHealth | undefined): Explanations {
  const found: Explanations = {};
  if (report.state === "stopped") found.stopped = "its uplink was stopped";
  const warnings = new Set(health?.verdict === "healthy" ? health.causes : []);
  if (report.state === "failing" || report.state === "offline")
    found.failing = reasonText(report.reason || "other");
  else if (report.reason !== "") warnings.add(report.reason);
  if (warnings.size > 0) found.warning = `warning: ${[...warnings].map(reasonText).join(", ")}`;
  if (isBehind(report)) found.behind = `${durationText(report.lagSeconds)} behind`;
  if (health !== undefined && health.verdict !== "healthy") {
    const causes = health.causes.map(reasonText).join(", ") || "run atoll status there";
    found[health.verdict] = `the site is ${health.verdict.replace("-", " ")}: ${causes}`;
  }
  return found;
}

/** The row of a site without a usable record. */
export function unknownSite(
  prefix: string,
  status: "silent" | "unreadable" | "no-record",
  text: string,
): SiteRow {
  return {
    prefix,
    status,
    conditions: [status],
    text,
    heardAgeSeconds: null,
    silentAfterSeconds: null,
    dataAgeSeconds: null,
    state: null,
    reason: null,
    waiting: null,
    lagSeconds: null,
    lost: null,
    lossAgeSeconds: null,
    verdict: null,
    causes: [],
    release: null,
    backupAgeSeconds: null,
  };
}

export function worstFirst(rows: readonly SiteRow[]): SiteRow[] {
  const rankOf = ({ status }: SiteRow): number =>
    status === "ok" ? siteConditions.length : siteConditions.indexOf(status);
  return rows.toSorted(
    (one, other) => rankOf(one) - rankOf(other) || (one.prefix < other.prefix ? -1 : 1),
  );
}

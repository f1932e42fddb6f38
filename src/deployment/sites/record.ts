/**
 * Defines and parses the status record that a site's uplink writes at the centre. A record contains only numbers, codes
 * and a version, so an honest site cannot leak an address or a value through it, and a hostile site cannot show its own
 * text to the operator.
 */

import { attempt } from "../../base/attempt.ts";
import { dayMs } from "../../base/text/duration.ts";
import { type Health, healthLevels } from "../../health/site.ts";
import { type UplinkStatus, uplinkStates } from "../../health/uplink.ts";
import { propertiesOf } from "../../health/wire.ts";

/** The fields of the hash that a reader needs. `src/uplink/status.ts` explains them. */
export const recordFields = [
  "report",
  "heard_at",
  "data_at",
  "lost",
  "lost_at",
  "retired",
  "rival",
] as const;
export type RecordFields = Partial<Record<(typeof recordFields)[number], string>>;

/** The limit for these fields together. */
export const recordBytesMax = 1024;
export const periodMsMax = dayMs;
export const causesMax = 4;

/** The part of a report that a site sends only if it chooses to. */
export interface SiteHealth {
  readonly verdict: Health["level"];
  /** Codes for the reasons of the verdict, or for the warnings of a healthy site. */
  readonly causes: readonly string[];
  /** The code of the note of a site that is small by choice. Centres before 0.5.0 ignore it. */
  readonly small?: string | undefined;
  readonly release: string;
  readonly backupAgeSeconds?: number | undefined;
}

/** The field `report`. Later releases may add properties and codes. */
export interface SiteReport {
  /** The next report is due after this time. */
  readonly periodMs: number;
  readonly state: UplinkStatus["state"];
  /** A code for the failure or the first warning, or "". */
  readonly reason: string;
  readonly waiting: number;
  readonly lagSeconds: number;
  readonly health?: SiteHealth | undefined;
}

export interface SiteRecord {
  readonly report: SiteReport;
  readonly heardAtMs: number;
  readonly dataAtMs: number | undefined;
  readonly lost: number;
  readonly lostAtMs: number | undefined;
  /** True if a second site has used the prefix. */
  readonly hasRival: boolean;
}

/** Returns undefined for a malformed record. */
export function parseRecord(fields: RecordFields): SiteRecord | undefined {
  const { report: text = "", heard_at, data_at, lost = "0", lost_at } = fields;
  if (heard_at === undefined || text.length > recordBytesMax) return undefined;
  const numbers = [heard_at, data_at, lost, lost_at];
  if (numbers.some((each) => each !== undefined && !/^\d{1,15}$/.test(each))) return undefined;
  const report: unknown = attempt(() => JSON.parse(text));
  if (!isReport(report)) return undefined;
  return {
    report,
    heardAtMs: Number(heard_at),
    dataAtMs: data_at === undefined ? undefined : Number(data_at),
    lost: Number(lost),
    lostAtMs: lost_at === undefined ? undefined : Number(lost_at),
    hasRival: fields.rival !== undefined,
  };
}

function isReport(value: unknown): value is SiteReport {
  const { periodMs, state, reason, waiting, lagSeconds, health } = propertiesOf(value);
  return (
    isCount(periodMs) &&
    periodMs <= periodMsMax &&
    uplinkStates.some((each) => each === state) &&
    (reason === "" || isCode(reason)) &&
    isCount(waiting) &&
    isCount(lagSeconds) &&
    (health === undefined || isHealth(health))
  );
}

function isHealth(value: unknown): value is SiteHealth {
  const { verdict, causes, small, release, backupAgeSeconds } = propertiesOf(value);
  return (
    healthLevels.some((each) => each === verdict) &&
    Array.isArray(causes) &&
    causes.length <= causesMax &&
    causes.every(isCode) &&
    (small === undefined || isCode(small)) &&
    typeof release === "string" &&
    /^\d[\w.+-]{0,23}$/.test(release) &&
    (backupAgeSeconds === undefined || isCount(backupAgeSeconds))
  );
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

function isCode(value: unknown): value is string {
  return typeof value === "string" && /^[a-z][a-z-]{0,31}$/.test(value);
}

/** Formats the figures of a site's row in the same way for the terminal and the dashboard. */
import { durationText } from "../../base/text/duration.ts";
import { countText } from "../../base/text/format.ts";
import type { SiteRow } from "./row.ts";

/** Returns null if the value is unknown. */
export type CellOf = (site: SiteRow) => string | null;

export const cells = {
  heard: (site) => ageText(site.heardAgeSeconds),
  lastData: (site) => ageText(site.dataAgeSeconds),
  // The backlog of a silent site has probably grown since its last report.
  waiting: (site) => (site.status === "silent" ? null : amountText(site.waiting)),
  lost: (site) => amountText(site.lost),
  backup: (site) => ageText(site.backupAgeSeconds),
} satisfies Record<string, CellOf>;

function ageText(seconds: number | null): string | null {
  return seconds === null ? null : `${durationText(seconds)} ago`;
}

function amountText(count: number | null): string | null {
  return count === null ? null : countText(count);
}

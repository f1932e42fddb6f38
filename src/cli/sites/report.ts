/** Formats the output of `atoll sites`, as a table or as JSON. */
import { alignColumns } from "../../base/text/columns.ts";
import { counted, countText } from "../../base/text/format.ts";
import { type CellOf, cells } from "../../deployment/sites/cells.ts";
import type { SiteList } from "../../deployment/sites/list.ts";
import type { SiteRow } from "../../deployment/sites/row.ts";
import { oneLine } from "../../terminal/visible.ts";

type Column = readonly [heading: string, cellOf: CellOf];

const columns: readonly Column[] = [
  ["SITE", (site) => site.prefix],
  ["STATUS", (site) => site.status],
  ["HEARD", cells.heard],
  ["LAST DATA", cells.lastData],
  ["WAITING", cells.waiting],
  ["LOST", cells.lost],
  ["VERDICT", (site) => site.verdict],
  ["BACKUP", cells.backup],
  ["RELEASE", (site) => site.release],
];

export function isAllWell({ sites, gaps }: SiteList): boolean {
  return gaps.length === 0 && sites.length > 0 && sites.every(({ status }) => status === "ok");
}

export function listJson(list: SiteList): string {
  const { gaps, sites } = list;
  return JSON.stringify({ ok: isAllWell(list), complete: gaps.length === 0, gaps, sites });
}

/** The last line sums up the list. */
export function listLines(list: SiteList): string[] {
  const table = list.sites.length === 0 ? [] : [...tableLines(list.sites), ""];
  return [...table, ...list.gaps, summaryOf(list)].map(oneLine);
}

function tableLines(sites: readonly SiteRow[]): string[] {
  const headings = columns.map(([heading]) => heading);
  const rows = sites.map((site) => columns.map(([, cellOf]) => cellOf(site) ?? "-"));
  const [headingLine = "", ...rowLines] = alignColumns([headings, ...rows]);
  return [
    headingLine,
    ...sites.flatMap(({ text }, at) => [rowLines[at]!, ...(text === "" ? [] : [`  ${text}`])]),
  ];
}

function summaryOf({ sites, gaps }: SiteList): string {
  const counts = [...Map.groupBy(sites, ({ status }) => status)].map(
    ([status, group]) => `${countText(group.length)} ${status}`,
  );
  const found =
    sites.length === 0 ? "no sites" : `${counted(sites.length, "site")}: ${counts.join(", ")}`;
  if (gaps.length > 0) return `The list is incomplete. It has ${found}.`;
  return sites.length === 0
    ? "No site has reported here. Check the address and the database."
    : `${found}.`;
}

/** Generates the lists of docs/reference/causes.md from the table of causes and remedies. */
import type { RemedyCode } from "../../src/health/remedy.ts";
import { boxCauses } from "../../src/health/table/box-causes.ts";
import {
  clusterFindings,
  sentinelFindings,
  serverFindings,
  siteFindings,
} from "../../src/health/table/finding-causes.ts";
import { nodeCauses } from "../../src/health/table/node-causes.ts";
import { outageCauses } from "../../src/health/table/outage-causes.ts";
import { recoverSituations } from "../../src/health/table/recover-causes.ts";
import type { ReportedRow, Row } from "../../src/health/table/row.ts";
import { siteCauses, siteGroups } from "../../src/health/table/site-causes.ts";
import { smallCauses } from "../../src/health/table/small-causes.ts";
import { uplinkCauses } from "../../src/health/table/uplink-causes.ts";
import { remedyTemplates } from "../../src/health/table.ts";
import { fill, namesIn } from "../../src/health/template.ts";
import { code, type Parts, table } from "./markdown.ts";

export function causeParts(): Parts {
  return {
    outages: reportedTable(outageCauses),
    boxes: reportedTable({ ...boxCauses, ...smallCauses }),
    nodes: reportedTable(nodeCauses),
    uplink: reportedTable(uplinkCauses),
    servers: findingTable(serverFindings),
    clusters: findingTable(clusterFindings),
    sites: findingTable(siteFindings),
    sentinel: findingTable(sentinelFindings),
    recover: table(
      ["situation", "what to do"],
      recoverSituations.map((row) => [capitalized(row.summary), remediesOf(row)]),
    ),
    groups: groupTable(),
  };
}

function reportedTable(rows: Record<string, ReportedRow<RemedyCode>>): string {
  const lines = Object.entries(rows).map(([name, row]) => {
    // A message that consists only of placeholders would tell the reader nothing.
    const hasWords = /\w/.test(fill(row.text, {}));
    const message = hasWords ? `<br>*${withPlaceholders(row.text)}*` : "";
    return [code(name), capitalized(row.summary) + message, remediesOf(row)];
  });
  return table(["code", "meaning, and *message*", "what to do"], lines);
}

function findingTable(rows: Record<string, Row<RemedyCode>>): string {
  const lines = Object.entries(rows).map(([name, row]) => [
    code(name),
    capitalized(row.summary),
    remediesOf(row),
  ]);
  return table(["code", "meaning", "what to do"], lines);
}

function groupTable(): string {
  const rows = Object.entries<ReportedRow>({ ...siteCauses, ...uplinkCauses });
  const names = new Set([
    ...Object.keys(siteGroups),
    ...rows.flatMap(([, { group }]) => group ?? []),
  ]);
  const lines = [...names].map((name) => {
    const members = rows.filter(([, { group }]) => group === name);
    return [code(name), members.map(([member]) => code(member)).join(", ")];
  });
  return table(["code at the centre", "causes"], lines);
}

function remediesOf({ remedies }: Row<RemedyCode>): string {
  return remedies
    .filter((each) => each !== "read-manual")
    .map((each) => capitalized(withPlaceholders(remedyTemplates[each])))
    .join("<br>");
}

function withPlaceholders(template: string): string {
  const shown = (name: string): string =>
    name === "subject" ? "NAME" : name.replace(/[A-Z]/g, "_$&").toUpperCase();
  return fill(template, Object.fromEntries(namesIn(template).map((name) => [name, shown(name)])));
}

/** Leaves the name of a directive as it is. */
function capitalized(text: string): string {
  return /^(?:\w+-\w+-|maxmemory)/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

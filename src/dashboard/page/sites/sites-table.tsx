/** The table in the sites view. On a narrow screen, each row becomes a block in which every value has its own label. */

import type { JSX } from "preact";
import { type CellOf, cells } from "../../../deployment/sites/cells.ts";
import type { SiteRow } from "../../../deployment/sites/row.ts";
import { shown } from "../data/text.ts";
import { hrefTo } from "../keys/address.ts";
import { Badge, Table, type Tone } from "../parts/parts.tsx";

export const statusBadges: Readonly<Record<SiteRow["status"], readonly [Tone, string]>> = {
  silent: ["bad", "Silent"],
  down: ["bad", "Down"],
  stopped: ["bad", "Stopped"],
  losing: ["bad", "Losing data"],
  failing: ["warning", "Failing"],
  "at-risk": ["warning", "At risk"],
  behind: ["warning", "Behind"],
  warning: ["warning", "Warning"],
  unreadable: ["warning", "Unreadable"],
  "no-record": ["neutral", "No record"],
  ok: ["good", "OK"],
};

const columns: readonly (readonly [title: string, textOf: CellOf])[] = [
  ["Last heard", cells.heard],
  ["Last data", cells.lastData],
  ["Waiting", cells.waiting],
  ["Lost", cells.lost],
  ["Verdict", (site) => site.verdict?.replace("-", " ") ?? null],
  ["Last backup", cells.backup],
  ["Release", (site) => site.release],
];

export function SitesTable({
  sites,
  database,
}: {
  sites: readonly SiteRow[];
  database: number;
}): JSX.Element {
  return (
    <Table label="Sites">
      <thead class="sites-head">
        <tr>
          <th>Status</th>
          <th>Site</th>
          {columns.map(([title]) => (
            <th key={title} class="number">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {sites.map((site) => (
          <Row key={site.prefix} site={site} database={database} />
        ))}
      </tbody>
    </Table>
  );
}

function Row({ site, database }: { site: SiteRow; database: number }): JSX.Element {
  const [tone, status] = statusBadges[site.status];
  const pattern = `${site.prefix}*`;
  const keys = hrefTo({
    group: undefined,
    database,
    pattern,
    type: "",
    key: undefined,
    find: "",
  });
  return (
    <tr class="sites-row">
      <td class="sites-status">
        <Badge tone={tone}>{status}</Badge>
      </td>
      <th scope="row">
        <a class="mono key-link" href={keys} title="Show the keys of this site">
          {shown(site.prefix)}
        </a>
        {site.text !== "" && <p class="muted">{site.text}</p>}
      </th>
      {columns.map(([title, textOf]) => {
        const text = textOf(site);
        return (
          <td key={title} class={text === null ? "number muted" : "number"} data-title={title}>
            {text ?? "–"}
          </td>
        );
      })}
    </tr>
  );
}

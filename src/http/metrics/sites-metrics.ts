/**
 * Builds the metrics that a centre shows about the sites that send data to it. A site's key prefix is the only label value
 * that the site controls; no text from its status record becomes a label.
 */
import { type SiteRow, siteConditions } from "../../deployment/sites/row.ts";
import { Exposition, labelsOf } from "./exposition.ts";

const figures = [
  ["heard_age_seconds", "heardAgeSeconds", "Time since the site's last report."],
  ["data_age_seconds", "dataAgeSeconds", "Time since entries or samples last arrived."],
  ["lag_seconds", "lagSeconds", "How far the site was behind at its last report."],
  ["waiting", "waiting", "Entries and samples that were waiting at its last report."],
  ["lost", "lost", "Entries and samples that the centre will never get."],
  ["backup_age_seconds", "backupAgeSeconds", "Age of the site's last reported backup."],
] as const;

export function sitesMetricsText(sites: readonly SiteRow[], isComplete: boolean): string {
  const output = new Exposition();
  output.gauge(
    "atoll_centre_sites_complete",
    "0 if sites of this node may be missing.",
  )(Number(isComplete));
  const count = output.gauge("atoll_centre_sites", "Sites, by their worst condition.");
  for (const status of ["ok", ...siteConditions])
    count(sites.filter((site) => site.status === status).length, labelsOf({ status }));
  const holds = output.gauge("atoll_centre_site_condition", "1 for each condition of a site.");
  const gauges = figures.map(([name, field, help]) => ({
    field,
    add: output.gauge(`atoll_centre_site_${name}`, help),
  }));
  for (const site of sites) {
    const { prefix } = site;
    for (const condition of site.conditions) holds(1, labelsOf({ prefix, condition }));
    const labels = labelsOf({ prefix });
    for (const { field, add } of gauges) if (site[field] !== null) add(site[field], labels);
  }
  return output.text();
}

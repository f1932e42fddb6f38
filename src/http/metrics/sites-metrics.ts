/**
 * Builds the metrics that a centre shows about the sites that send data to it. A site's key prefix is the only label
 * value that the site controls; no text from its status record becomes a label.
 */
import { type SiteRow, siteConditions } from "../../deployment/sites/row.ts";
import { type AddDefinedSample, Exposition, gauge } from "./exposition.ts";

export const centreMetrics = {
  atoll_centre_sites: gauge(
    "The number of sites whose worst condition is this one, or ok if they have none.",
    "status",
  ),
  atoll_centre_sites_complete: gauge(
    "0 if sites may be missing from this node's metrics, otherwise 1.",
  ),
  atoll_centre_site_condition: gauge(
    `1 for each condition that applies to a site: ${siteConditions.join(", ")}. ` +
      "Conditions that do not apply have no series.",
    "prefix",
    "condition",
  ),
  atoll_centre_site_heard_age_seconds: gauge("Time since the site's last report.", "prefix"),
  atoll_centre_site_data_age_seconds: gauge(
    "Time since entries or samples last arrived from the site.",
    "prefix",
  ),
  atoll_centre_site_lag_seconds: gauge(
    "How far the site's uplink was behind at its last report.",
    "prefix",
  ),
  atoll_centre_site_waiting: gauge(
    "Entries and samples that were still unsent at the site's last report.",
    "prefix",
  ),
  atoll_centre_site_lost: gauge(
    "Entries and samples that were removed at the site before they were sent.",
    "prefix",
  ),
  atoll_centre_site_backup_age_seconds: gauge(
    "The age of the site's last backup, if the site reports it.",
    "prefix",
  ),
};

const figures = [
  ["heard_age_seconds", "heardAgeSeconds"],
  ["data_age_seconds", "dataAgeSeconds"],
  ["lag_seconds", "lagSeconds"],
  ["waiting", "waiting"],
  ["lost", "lost"],
  ["backup_age_seconds", "backupAgeSeconds"],
] as const;

export function sitesMetricsText(sites: readonly SiteRow[], isComplete: boolean): string {
  const output = new Exposition();
  const metric = (name: keyof typeof centreMetrics): AddDefinedSample =>
    output.defined(name, centreMetrics[name]);
  metric("atoll_centre_sites_complete")(Number(isComplete));
  const count = metric("atoll_centre_sites");
  for (const status of ["ok", ...siteConditions])
    count(sites.filter((site) => site.status === status).length, status);
  const holds = metric("atoll_centre_site_condition");
  for (const { prefix, conditions } of sites)
    for (const condition of conditions) holds(1, prefix, condition);
  for (const [name, field] of figures) {
    const add = metric(`atoll_centre_site_${name}`);
    for (const site of sites) if (site[field] !== null) add(site[field], site.prefix);
  }
  return output.text();
}

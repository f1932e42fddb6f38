import { expect, test } from "bun:test";
import { unknownSite } from "../../../../src/deployment/sites/row.ts";
import { sitesMetricsText } from "../../../../src/http/metrics/sites-metrics.ts";
import { parseMetrics } from "../support.ts";

const withoutZeros = (text) =>
  Object.fromEntries(Object.entries(parseMetrics(text)).filter(([, value]) => value !== 0));

test("a site has a series for each condition and each known figure, and none of its texts", () => {
  const site = {
    ...unknownSite("a:", "unreadable", "a text"),
    status: "losing",
    conditions: ["losing", "behind"],
    release: "0.4.0",
    heardAgeSeconds: 1,
    dataAgeSeconds: 2,
    lagSeconds: 3,
    waiting: 4,
    lost: 5,
    backupAgeSeconds: 6,
  };
  expect(withoutZeros(sitesMetricsText([site], true))).toEqual({
    atoll_centre_sites_complete: 1,
    'atoll_centre_sites{status="losing"}': 1,
    'atoll_centre_site_condition{prefix="a:",condition="losing"}': 1,
    'atoll_centre_site_condition{prefix="a:",condition="behind"}': 1,
    'atoll_centre_site_heard_age_seconds{prefix="a:"}': 1,
    'atoll_centre_site_data_age_seconds{prefix="a:"}': 2,
    'atoll_centre_site_lag_seconds{prefix="a:"}': 3,
    'atoll_centre_site_waiting{prefix="a:"}': 4,
    'atoll_centre_site_lost{prefix="a:"}': 5,
    'atoll_centre_site_backup_age_seconds{prefix="a:"}': 6,
  });
});

test("a prefix cannot leave its label, and an unknown figure is not zero", () => {
  const text = sitesMetricsText([unknownSite('"} 1\nup 0', "unreadable", "")], false);
  expect(Object.keys(parseMetrics(text)).filter((name) => name.includes("prefix"))).toEqual([
    'atoll_centre_site_condition{prefix="\\"} 1_up 0",condition="unreadable"}',
  ]);
});

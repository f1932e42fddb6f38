import { expect, test } from "bun:test";
import { sourceOf } from "../../../../build/reference/source.ts";
import { cause, usualCause } from "../../../../src/health/cause.ts";
import { uplinkFigures } from "../../../../src/health/uplink.ts";
import { encodeCauses } from "../../../../src/health/wire.ts";
import { ownMetrics } from "../../../../src/http/metrics/definitions.ts";
import { Exposition } from "../../../../src/http/metrics/exposition.ts";
import { addInfoMetrics } from "../../../../src/http/metrics/info-metrics.ts";

const plainFields = sourceOf("src/node/info/sections.ts").match(/cluster_plain_\w+/g);
const otherFields =
  `maxmemory cluster_keeper_state cluster_keeper_paused cluster_site_health cluster_site_backup_age_seconds
  cluster_durable_state compare_last_time compare_overdue compare_differing_nodes file_check_last_time file_check_overdue
  file_check_damaged_files file_check_bad_disk file_check_damage_found cluster_bus_secrets cluster_bus_secret_file_status
  cluster_bus_links_sealed cluster_bus_links_open cluster_bus_links_refused`.split(/\s+/);

const fullDisk = usualCause("disk-full", { subject: "plant-backup" });
const output = new Exposition();
addInfoMetrics(output, [
  ...[...plainFields, ...otherFields].map((field) => `${field}:1`),
  `cluster_site_causes:${encodeCauses([fullDisk, fullDisk])}`,
  `cluster_site_notes:${encodeCauses([cause("one-box", { subject: "a" })])}`,
  "cluster_site_backup_state:failing",
  "cluster_site_backup_failure:full",
  "uplink_state:offline",
  "uplink_reason:refused",
  `uplink_causes:${encodeCauses([cause("centre-silent", {})])}`,
]);
const fromInfo = output.text().match(/(?<=^# TYPE )atoll_\w+/gm);

test("the server writes every metric that is defined", () => {
  const fromNode = sourceOf("src/http/metrics/metrics.ts").match(/\batoll_\w+/g);
  expect([...fromInfo, ...fromNode].sort()).toEqual(Object.keys(ownMetrics).sort());
});

test("each cause of a site's verdict is one series", () => {
  expect(output.text().match(/^atoll_site_cause.*/gm)).toEqual([
    'atoll_site_cause{code="disk-full",subject="plant-backup"} 1',
  ]);
});

test("every number of the plain port and of the uplink in INFO has a metric", () => {
  const stems = fromInfo.map((name) => name.replace(/^atoll_|_total$/g, ""));
  const fields = [...plainFields, ...uplinkFigures.map((figure) => `uplink_${figure}`)];
  const without = fields.filter((field) => !stems.includes(field.replace("cluster_", "")));
  expect(without).toEqual(["cluster_plain_unusable_users"]);
});

test("no metric of our own is declared without a definition", () => {
  expect(
    sourceOf("src/http/**/*.ts").match(/\.(?:gauge|counter|metric)\([^)]*["`]atoll_\w*/g),
  ).toBeNull();
});

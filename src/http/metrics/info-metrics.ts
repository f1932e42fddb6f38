/** Derives Prometheus metrics from the fields of INFO, so that `/metrics` and INFO always show the same numbers. */

import { toByteText } from "../../base/bytes/bytes.ts";
import { printable } from "../../base/text/printable.ts";
import type { Cause } from "../../health/cause.ts";
import { backupStates, healthLevels, keeperStates } from "../../health/site.ts";
import { isSending, uplinkFigures, uplinkStates } from "../../health/uplink.ts";
import { steadyReason } from "../../health/uplink-text.ts";
import { decodeCauses } from "../../health/wire.ts";
import { linesOf } from "../../node/info/fields.ts";
import { sections } from "../../node/info/sections.ts";
import type { Node } from "../../node/node.ts";
import { durableStates } from "../../resp/durable-info.ts";
import { infoPairs, infoParts } from "../../resp/info-fields.ts";
import { readBackup, unescaped } from "../../resp/keeper-info.ts";
import { readUplinkFields } from "../../resp/uplink-info.ts";
import { isOwnMetric, type OwnMetricName, ownMetric, reasonLengthMax } from "./definitions.ts";
import { counterNames, gaugeNames } from "./exporter-names.ts";
import { type Exposition, labelsOf } from "./exposition.ts";

type Fields = ReadonlyMap<string, string>;

/** Their numbers are read from the node, which is cheaper than parsing them. */
const tableSections = ["commandstats", "errorstats", "latencystats", "keyspace"];
const instanceLabels = [
  "maxmemory_policy",
  "os",
  "process_id",
  "redis_build_id",
  "redis_mode",
  "redis_version",
  "role",
  "run_id",
  "tcp_port",
];
const plainPrefix = "cluster_plain_";
const states: Readonly<Record<string, number>> = { ok: 1, up: 1, err: 0, fail: 0, down: 0 };

/** Returns the lines of a data server's INFO and CLUSTER INFO that become metrics. */
export function serverLines(node: Node): string[] {
  const nowMs = node.clock.nowMs();
  const lines = sections.flatMap(({ name, text }) =>
    tableSections.includes(name) || name === "hidden-series" ? [] : linesOf(text(node, nowMs)),
  );
  const { cluster } = node;
  return [...lines, ...linesOf(cluster ? cluster.core.queries.info() + cluster.secretInfo : "")];
}

export function addInfoMetrics(output: Exposition, lines: readonly string[]): void {
  const fields = infoPairs(lines, ":");
  for (const [field, text] of fields) {
    if (field.startsWith(plainPrefix)) {
      addPlain(output, field, text);
      continue;
    }
    if (/^cluster_(?:keeper|site|bus)_/.test(field)) continue;
    const counter = counterNames[field];
    const name =
      counter ??
      gaugeNames[field] ??
      (field.startsWith("cluster_") ? field.replaceAll("-", "_") : undefined);
    if (name === undefined) continue;
    output.metric(
      counter === undefined ? "gauge" : "counter",
      `redis_${name}`,
      helpOf(field),
    )(numberOf(text));
  }
  const instance = labelsOf(
    Object.fromEntries(instanceLabels.map((name) => [name, fields.get(name)])),
  );
  output.gauge("redis_instance_info", "Version, mode and role of this server.")(1, instance);
  output.gauge(
    "redis_latest_fork_seconds",
    helpOf("latest_fork_usec"),
  )(numberOf(fields.get("latest_fork_usec")) / 1e6);
  addReplicas(output, fields);
  if (fields.has("cluster_keeper_state")) addKeeper(output, fields);
  if (fields.has("cluster_site_health")) addSite(output, fields);
  addBackup(output, fields);
  addUplink(output, fields);
  if (fields.has("maxmemory")) addRetention(output, fields);
  if (fields.has("cluster_durable_state")) addDurable(output, fields);
  if (fields.has("compare_last_time")) addVerification(output, fields);
  if (fields.has("cluster_bus_secrets")) addClosedBus(output, fields);
  if (fields.has("master_host")) addPrimary(output, fields);
}

/** Adds the gauge `atoll_<stem>` or the counter `atoll_<stem>_total`, whichever is defined. */
function addFigure(output: Exposition, stem: string, value: number): void {
  const name = [`atoll_${stem}`, `atoll_${stem}_total`].find(isOwnMetric);
  if (name !== undefined) ownMetric(output, name)(value);
}

/** Every state always has a series, so that a graph has no gaps. */
function addState(
  output: Exposition,
  name: OwnMetricName,
  all: readonly string[],
  current: string | undefined,
): void {
  const add = ownMetric(output, name);
  for (const state of all) add(Number(state === current), state);
}

function addPlain(output: Exposition, field: string, text: string): void {
  const word = field.slice(plainPrefix.length);
  if (word === "way") ownMetric(output, "atoll_plain_way")(1, text);
  else addFigure(output, `plain_${word}`, numberOf(text));
}

/** The description of the keeper's step is not a label, because each new wording would create a series. */
function addKeeper(output: Exposition, fields: Fields): void {
  addState(output, "atoll_keeper_state", keeperStates, fields.get("cluster_keeper_state"));
  ownMetric(output, "atoll_keeper_paused")(numberOf(fields.get("cluster_keeper_paused")));
}

function addSite(output: Exposition, fields: Fields): void {
  addState(output, "atoll_site_health", healthLevels, fields.get("cluster_site_health"));
  addCauses(output, "atoll_site_cause", decodeCauses(fields.get("cluster_site_causes")) ?? []);
  addCauses(output, "atoll_site_note", decodeCauses(fields.get("cluster_site_notes")) ?? []);
}

function addCauses(
  output: Exposition,
  name: "atoll_site_cause" | "atoll_site_note" | "atoll_uplink_cause",
  causes: readonly Cause[],
): void {
  if (causes.length === 0) return;
  const add = ownMetric(output, name);
  // A node may differ from the others in several settings, but a series may appear only once.
  const distinct = new Map(causes.map((each) => [`${each.code} ${each.subject}`, each]));
  for (const { code, subject } of distinct.values()) add(1, code, printable(toByteText(subject)));
}

/** INFO omits these fields while they are 0, but a graph should have no gaps. */
function addRetention(output: Exposition, fields: Fields): void {
  for (const field of ["hidden_series", "hidden_series_freed_early"])
    addFigure(output, field, numberOf(fields.get(field) ?? "0"));
}

function addVerification(output: Exposition, fields: Fields): void {
  const add = (field: string, stem = field): void => {
    const value = numberOf(fields.get(field));
    // The time is -1 before the first check, which a query would take for a very old one.
    if (value >= 0) addFigure(output, stem, value);
  };
  for (const check of ["compare", "file_check"]) {
    add(`${check}_last_time`, `${check}_last_timestamp_seconds`);
    add(`${check}_overdue`);
  }
  add("compare_differing_nodes");
  add("file_check_damaged_files");
  add("file_check_bad_disk");
  add("file_check_damage_found");
}

function addBackup(output: Exposition, fields: Fields): void {
  const backup = readBackup((word) => unescaped(fields.get(`cluster_site_backup_${word}`)));
  if (backup === undefined) return;
  addState(output, "atoll_backup_state", backupStates, backup.state);
  if (backup.ageSeconds !== undefined)
    ownMetric(output, "atoll_backup_age_seconds")(backup.ageSeconds);
  // The names of the backup's files are removed, because each one would create a new series.
  const reason = backup.failure?.replace(/\/\d{8,}-[^\s:]+/g, "");
  if (reason !== undefined) ownMetric(output, "atoll_backup_failure")(1, reason);
}

function addUplink(output: Exposition, fields: Fields): void {
  const uplink = readUplinkFields((name) => fields.get(name));
  if (uplink === undefined) return;
  addState(output, "atoll_uplink_state", uplinkStates, uplink.state);
  for (const figure of uplinkFigures) addFigure(output, `uplink_${figure}`, uplink[figure]);
  addCauses(output, "atoll_uplink_cause", uplink.causes);
  const reason = printable(steadyReason(uplink).slice(0, reasonLengthMax));
  if (reason !== "" && !isSending(uplink)) ownMetric(output, "atoll_uplink_failure")(1, reason);
}

function addDurable(output: Exposition, fields: Fields): void {
  const text = (word: string): string => fields.get(`cluster_durable_${word}`) ?? "";
  addState(output, "atoll_durable_state", durableStates, text("state"));
  for (const word of ["members", "current"])
    addFigure(output, `durable_${word}`, text(word).match(/\w+/g)?.length ?? 0);
  for (const word of ["held_bytes", "missing_disk_bytes", "waits", "closed_clients"])
    addFigure(output, `durable_${word}`, numberOf(text(word)));
  ownMetric(output, "atoll_durable_waited_seconds_total")(numberOf(text("waited_usec")) / 1e6);
}

function addClosedBus(output: Exposition, fields: Fields): void {
  for (const word of [
    "secrets",
    "secret_file_status",
    "links_sealed",
    "links_open",
    "links_refused",
  ])
    addFigure(output, `bus_${word}`, numberOf(fields.get(`cluster_bus_${word}`)));
}

function addReplicas(output: Exposition, fields: Fields): void {
  const offset = output.gauge(
    "redis_connected_slave_offset_bytes",
    "The replication offset that a replica has acknowledged.",
  );
  const lag = output.gauge(
    "redis_connected_slave_lag_seconds",
    "Time since a replica's last acknowledgement.",
  );
  // A replica that has reconnected may be listed twice, and a series must be unique. The later one counts.
  const replicas = new Map<string, Fields>();
  for (let index = 0; fields.has(`slave${index}`); index++) {
    const replica = infoParts(fields.get(`slave${index}`));
    replicas.set(
      labelsOf({
        slave_ip: replica.get("ip"),
        slave_port: replica.get("port"),
        slave_state: replica.get("state"),
      }),
      replica,
    );
  }
  for (const [labels, replica] of replicas) {
    offset(numberOf(replica.get("offset")), labels);
    lag(numberOf(replica.get("lag")), labels);
  }
}

function addPrimary(output: Exposition, fields: Fields): void {
  const primary = {
    master_host: fields.get("master_host"),
    master_port: fields.get("master_port"),
  };
  const add = (field: string, name = field): void =>
    output.gauge(`redis_${name}`, helpOf(field))(numberOf(fields.get(field)), labelsOf(primary));
  add("master_link_status", "master_link_up");
  add("master_last_io_seconds_ago");
  add("master_sync_in_progress");
  add("slave_repl_offset");
  const labels = labelsOf({ ...primary, read_only: fields.get("slave_read_only") });
  output.gauge("redis_slave_info", "The primary of this replica.")(1, labels);
}

function numberOf(text = "NaN"): number {
  return states[text] ?? Number(text);
}

function helpOf(field: string): string {
  return `From the field ${field} of INFO or CLUSTER INFO.`;
}

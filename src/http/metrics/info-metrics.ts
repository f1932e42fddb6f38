/** Derives Prometheus metrics from the fields of INFO, so that `/metrics` and INFO always show the same numbers. */

import { printable } from "../../base/text/printable.ts";
import { linesOf } from "../../node/info/fields.ts";
import { sections } from "../../node/info/sections.ts";
import type { Node } from "../../node/node.ts";
import { durableStates } from "../../resp/durable-info.ts";
import { infoPairs, infoParts } from "../../resp/info-fields.ts";
import {
  backupStates,
  healthLevels,
  keeperStates,
  readBackup,
  unescaped,
} from "../../resp/keeper-info.ts";
import { isSending, readUplink, uplinkFigures, uplinkStates } from "../../resp/uplink-info.ts";
import { counterNames, gaugeNames } from "./exporter-names.ts";
import { type Exposition, labelsOf, type MetricType } from "./exposition.ts";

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
const plainCounters = ["wait_timeouts", "forwarded_commands", "unanswered_closes"];
const reasonLengthMax = 200;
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

/** The exporter has no names for these. */
function addPlain(output: Exposition, field: string, text: string): void {
  const word = field.slice(plainPrefix.length);
  if (word === "unusable_users") return;
  const [name, help] = [`atoll_plain_${word}`, helpOf(field)];
  if (word === "way") output.gauge(name, help)(1, labelsOf({ way: text }));
  else if (plainCounters.includes(word)) output.counter(`${name}_total`, help)(numberOf(text));
  else output.gauge(name, help)(numberOf(text));
}

/** Each state has its series all the time, so that a graph has no gaps. The text would make ever new series. */
function addKeeper(output: Exposition, fields: Fields): void {
  const add = output.gauge("atoll_keeper_state", "1 for the keeper's state, 0 for the others.");
  for (const state of keeperStates)
    add(Number(state === fields.get("cluster_keeper_state")), labelsOf({ state }));
  output.gauge(
    "atoll_keeper_paused",
    "1 if this node has cluster-keeper-paused yes.",
  )(numberOf(fields.get("cluster_keeper_paused")));
}

function addSite(output: Exposition, fields: Fields): void {
  const add = output.gauge("atoll_site_health", "1 for the verdict on the site, 0 for the others.");
  for (const level of healthLevels)
    add(Number(level === fields.get("cluster_site_health")), labelsOf({ level }));
}

/** INFO omits these fields while they are 0, but a graph should have no gaps. */
function addRetention(output: Exposition, fields: Fields): void {
  const hidden = output.gauge("atoll_hidden_series", "Time series with hidden samples.");
  hidden(numberOf(fields.get("hidden_series") ?? "0"));
  const field = "hidden_series_freed_early";
  output.counter(`atoll_${field}_total`, helpOf(field))(numberOf(fields.get(field) ?? "0"));
}

function addVerification(output: Exposition, fields: Fields): void {
  const add = (type: MetricType, field: string, name = field): void => {
    const value = numberOf(fields.get(field));
    // The time is -1 before the first check, which a query would take for a very old one.
    if (value >= 0) output.metric(type, `atoll_${name}`, helpOf(field))(value);
  };
  for (const check of ["compare", "file_check"]) {
    add("gauge", `${check}_last_time`, `${check}_last_timestamp_seconds`);
    add("gauge", `${check}_overdue`);
  }
  add("gauge", "compare_differing_nodes");
  add("gauge", "file_check_damaged_files");
  add("gauge", "file_check_bad_disk");
  add("counter", "file_check_damage_found", "file_check_damage_found_total");
}

function addBackup(output: Exposition, fields: Fields): void {
  const backup = readBackup((word) => unescaped(fields.get(`cluster_site_backup_${word}`)));
  if (backup === undefined) return;
  const add = output.gauge("atoll_backup_state", "1 for the state of the site's backups.");
  for (const state of backupStates) add(Number(state === backup.state), labelsOf({ state }));
  if (backup.ageSeconds !== undefined)
    output.gauge("atoll_backup_age_seconds", "The age of the last good backup.")(backup.ageSeconds);
  // The names of pieces would make ever new series.
  const reason = / has failed: (.*)/.exec(backup.note)?.[1]?.replace(/\/\d{8,}-[^\s:]+/g, "");
  if (reason !== undefined)
    output.gauge("atoll_backup_failure", "Why the last backup has failed.")(
      1,
      labelsOf({ reason }),
    );
}

function addUplink(output: Exposition, fields: Fields): void {
  const uplink = readUplink((name) => unescaped(fields.get(`uplink_${name}`)));
  if (uplink === undefined) return;
  const add = output.gauge("atoll_uplink_state", "1 for the uplink's state, 0 for the others.");
  for (const state of uplinkStates) add(Number(state === uplink.state), labelsOf({ state }));
  for (const figure of uplinkFigures) {
    const [name, help] = [`atoll_uplink_${figure}`, helpOf(`uplink_${figure}`)];
    if (figure.startsWith("sent")) output.counter(`${name}_total`, help)(uplink[figure]);
    else output.gauge(name, help)(uplink[figure]);
  }
  // Times and IDs of entries would make ever new series.
  const reason = printable(
    uplink.reason.replace(/\d{6,}(?:-\d+)?/g, "N").slice(0, reasonLengthMax),
  );
  if (reason !== "" && !isSending(uplink))
    output.gauge("atoll_uplink_failure", "Why the uplink does not send.")(1, labelsOf({ reason }));
}

function addDurable(output: Exposition, fields: Fields): void {
  const text = (word: string): string => fields.get(`cluster_durable_${word}`) ?? "";
  const add = (type: MetricType, name: string, word: string, value = numberOf(text(word))): void =>
    output.metric(type, `atoll_durable_${name}`, helpOf(`cluster_durable_${word}`))(value);
  const addState = output.gauge("atoll_durable_state", "1 for what this node does with writes.");
  for (const state of durableStates) addState(Number(state === text("state")), labelsOf({ state }));
  for (const word of ["members", "current"])
    add("gauge", word, word, text(word).match(/\w+/g)?.length ?? 0);
  for (const word of ["held_bytes", "missing_disk_bytes"]) add("gauge", word, word);
  for (const word of ["waits", "closed_clients"]) add("counter", `${word}_total`, word);
  add("counter", "waited_seconds_total", "waited_usec", numberOf(text("waited_usec")) / 1e6);
}

function addClosedBus(output: Exposition, fields: Fields): void {
  const add = (type: MetricType, name: string, word = name): void => {
    const field = `cluster_bus_${word}`;
    output.metric(type, `atoll_bus_${name}`, helpOf(field))(numberOf(fields.get(field)));
  };
  for (const name of ["secrets", "secret_file_status", "links_sealed", "links_open"])
    add("gauge", name);
  add("counter", "links_refused_total", "links_refused");
}

function addReplicas(output: Exposition, fields: Fields): void {
  const offset = output.gauge(
    "redis_connected_slave_offset_bytes",
    "What a replica has acknowledged.",
  );
  const lag = output.gauge(
    "redis_connected_slave_lag_seconds",
    "Time since its last acknowledgement.",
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
  return `From the field ${field}.`;
}

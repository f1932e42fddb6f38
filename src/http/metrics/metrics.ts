/**
 * Builds the `/metrics` page of a data server, with the metrics that redis_exporter would give (`redis_...`) and
 * Atoll's own (`atoll_...`).
 */
import { atollVersion } from "../../base/version.ts";
import { commandRows } from "../../node/info/commands.ts";
import type { AnyNode, Node } from "../../node/node.ts";
import type { Diagnostics } from "../../node/stats/diagnostics.ts";
import { diskUses } from "../../node/stats/disk-writes.ts";
import type { HttpModules } from "../context.ts";
import { whyNotReady } from "../readiness.ts";
import { ownMetric } from "./definitions.ts";
import { Exposition, labelsOf } from "./exposition.ts";
import { addInfoMetrics, serverLines } from "./info-metrics.ts";

/** Databases below this number are listed even if they are empty. `databases` may be very large. */
const listedDatabases = 16;

export function metricsText(modules: HttpModules): string {
  const { node } = modules;
  const output = new Exposition();
  addProcess(output, modules, whyNotReady(modules) === undefined);
  for (const name of ["maxclients", "maxmemory"] as const) {
    output.gauge(
      `redis_config_${name}`,
      `The value of the directive ${name}.`,
    )(Number(node.configuration.text(name)));
  }
  output.gauge("redis_config_io_threads", "Always 1: one thread serves all clients.")(1);
  ownMetric(output, "atoll_save_points")(node.configuration.get("save").length);
  addInfoMetrics(output, serverLines(node));
  addDatabases(output, node);
  addCommands(output, node);
  addDelays(output, node.diagnostics);
  const written = ownMetric(output, "atoll_disk_written_bytes_total");
  for (const file of diskUses) written(node.diagnostics.diskWrites.total(file), file);
  return output.text();
}

function addDatabases(output: Exposition, { engine, cluster, configuration }: Node): void {
  const keys = output.gauge("redis_db_keys", "Keys in a database.");
  const expiring = output.gauge("redis_db_keys_expiring", "Keys with an expiry time.");
  const ttl = output.gauge(
    "redis_db_avg_ttl_seconds",
    "The estimated mean time to live of the keys that expire.",
  );
  const count = configuration.get(cluster === undefined ? "databases" : "cluster-databases");
  for (let index = 0; index < count; index++) {
    const keyCount = engine.keyCount(index);
    if (keyCount === 0 && index >= listedDatabases) continue;
    const labels = labelsOf({ db: `db${index}` });
    keys(keyCount, labels);
    expiring(engine.expiresCount(index), labels);
    if (keyCount > 0) ttl(Math.floor(engine.averageTtl(index)) / 1000, labels);
  }
}

function addCommands(output: Exposition, node: Node): void {
  const calls = output.counter("redis_commands_total", "Calls of a command.");
  const seconds = output.counter(
    "redis_commands_duration_seconds_total",
    "Total time spent running a command.",
  );
  const rejected = output.counter(
    "redis_commands_rejected_calls_total",
    "Calls of a command that were refused before it ran.",
  );
  const failed = output.counter(
    "redis_commands_failed_calls_total",
    "Calls of a command that ended in an error.",
  );
  const latency = output.metric(
    "summary",
    "redis_latency_percentiles_usec",
    "The duration of one call of a command.",
  );
  const percentiles = new Set(node.configuration.get("latency-tracking-info-percentiles"));
  for (const row of commandRows(node)) {
    // Most lines of the page are made here. Names of commands need no escaping.
    const labels = `{cmd="${row.name}"}`;
    calls(row.calls, labels);
    seconds(row.microseconds / 1e6, labels);
    rejected(row.rejected, labels);
    failed(row.failed, labels);
    if (row.latency === undefined || row.latency.total === 0) continue;
    for (const percentile of percentiles) {
      latency(row.latency.percentile(percentile), `{cmd="${row.name}",quantile="${percentile}"}`);
    }
    latency(row.microseconds, labels, "_sum");
    latency(row.calls, labels, "_count");
  }
  const errors = output.counter("redis_errors_total", "Error replies, by their first word.");
  for (const [code, count] of node.diagnostics.errorCounts())
    errors(count, labelsOf({ err: code }));
}

function addDelays(output: Exposition, { slowlog, latencyMonitor }: Diagnostics): void {
  const { id, amount: microseconds } = slowlog.newest;
  output.gauge("redis_slowlog_length", "Entries in the slow log.")(slowlog.length);
  output.gauge("redis_slowlog_last_id", "The ID of the newest entry in the slow log.")(id);
  output.gauge(
    "redis_last_slow_execution_duration_seconds",
    "The duration of the newest command in the slow log.",
  )(microseconds / 1e6);
  const time = output.gauge("redis_latency_spike_last", "When an event last delayed clients.");
  const duration = output.gauge(
    "redis_latency_spike_duration_seconds",
    "The duration of the last delay that an event caused.",
  );
  for (const [event, { samples }] of latencyMonitor.events) {
    const last = samples.at(-1);
    if (last === undefined) continue;
    const labels = labelsOf({ event_name: event });
    time(last.seconds, labels);
    duration(last.milliseconds / 1000, labels);
  }
}

/** Adds the metrics that data servers and sentinels have in common. */
export function addProcess(
  output: Exposition,
  modules: HttpModules<AnyNode>,
  isReady: boolean,
): void {
  output.gauge("redis_up", "Always 1: a server that is down sends no metrics.")(1);
  output.gauge(
    "redis_start_time_seconds",
    "When the server started.",
  )(Math.floor(modules.node.diagnostics.startedMs / 1000));
  ownMetric(output, "atoll_build_info")(1, atollVersion);
  ownMetric(output, "atoll_ready")(Number(isReady));
  const expiry = ownMetric(output, "atoll_tls_certificate_expiry_timestamp_seconds");
  for (const [use, milliseconds] of modules.certificateExpiryMs) expiry(milliseconds / 1000, use);
}

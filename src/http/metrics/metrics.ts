/**
 * Builds the `/metrics` page of a data server, with the metrics that redis_exporter would give (`redis_...`) and Atoll's
 * own (`atoll_...`).
 */
import { atollVersion } from "../../base/version.ts";
import { commandRows } from "../../node/info/commands.ts";
import type { AnyNode, Node } from "../../node/node.ts";
import type { Diagnostics } from "../../node/stats/diagnostics.ts";
import { diskUses } from "../../node/stats/disk-writes.ts";
import type { HttpModules } from "../context.ts";
import { whyNotReady } from "../readiness.ts";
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
      `The directive ${name}.`,
    )(Number(node.configuration.text(name)));
  }
  output.gauge("redis_config_io_threads", "Always 1: one thread serves all clients.")(1);
  output.gauge(
    "atoll_save_points",
    "How many the directive save has. 0: the node does not save by itself.",
  )(node.configuration.get("save").length);
  addInfoMetrics(output, serverLines(node));
  addDatabases(output, node);
  addCommands(output, node);
  addDelays(output, node.diagnostics);
  const written = output.counter(
    "atoll_disk_written_bytes_total",
    "Bytes written to each kind of file.",
  );
  for (const file of diskUses) written(node.diagnostics.diskWrites.total(file), labelsOf({ file }));
  return output.text();
}

function addDatabases(output: Exposition, { engine, cluster, configuration }: Node): void {
  const keys = output.gauge("redis_db_keys", "Keys in a database.");
  const expiring = output.gauge("redis_db_keys_expiring", "Keys with an expiry time.");
  const ttl = output.gauge("redis_db_avg_ttl_seconds", "Their estimated mean time to live.");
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
  const seconds = output.counter("redis_commands_duration_seconds_total", "Time of all its calls.");
  const rejected = output.counter("redis_commands_rejected_calls_total", "Calls that did not run.");
  const failed = output.counter(
    "redis_commands_failed_calls_total",
    "Calls that ended in an error.",
  );
  const latency = output.metric("summary", "redis_latency_percentiles_usec", "Time of one call.");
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
  output.gauge("redis_slowlog_last_id", "ID of its newest entry.")(id);
  output.gauge(
    "redis_last_slow_execution_duration_seconds",
    "Duration of that command.",
  )(microseconds / 1e6);
  const time = output.gauge("redis_latency_spike_last", "When an event last delayed clients.");
  const duration = output.gauge("redis_latency_spike_duration_seconds", "How long that took.");
  for (const [event, { samples }] of latencyMonitor.events) {
    const last = samples.at(-1);
    if (last === undefined) continue;
    const labels = labelsOf({ event_name: event });
    time(last.seconds, labels);
    duration(last.milliseconds / 1000, labels);
  }
}

/** Adds what a sentinel has, too. */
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
  output.gauge("atoll_build_info", "The version of Atoll.")(1, labelsOf({ version: atollVersion }));
  output.gauge("atoll_ready", "1 if /readyz succeeds.")(Number(isReady));
  const expiry = output.gauge(
    "atoll_tls_certificate_expiry_timestamp_seconds",
    "When a loaded certificate expires.",
  );
  for (const [use, milliseconds] of modules.certificateExpiryMs)
    expiry(milliseconds / 1000, labelsOf({ use }));
}

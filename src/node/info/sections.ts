/** The sections of INFO. Titles, names and order of the fields are those of redis-server 7.0.15. */
import { Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { atollVersion, gitDirty, gitSha } from "../../base/version.ts";
import { reportedVersion } from "../../config/reported-version.ts";
import type { AnyNode, Node } from "../node.ts";
import type { AppendOnlyFacts } from "../persistence/facts.ts";
import type { LoadProgress } from "../persistence/loader.ts";
import { diskUses } from "../stats/disk-writes.ts";
import { commandStatistics, errorStatistics, latencyStatistics } from "./commands.ts";
import { memory } from "./memory.ts";
import { statistics } from "./statistics.ts";

export interface Section<Parts = Node> {
  readonly name: string;
  readonly title: string;
  /** True if INFO without arguments includes the section. */
  readonly byDefault: boolean;
  /** True for a section that Redis 7.0 lacks: INFO ALL leaves it out. */
  readonly byNameOnly?: boolean;
  readonly lines: (node: Parts, nowMs: number) => readonly string[];
}

/** The sections that a sentinel has, too. */
export const sharedSections = {
  server: { name: "server", title: "Server", byDefault: true, lines: server },
  clients: { name: "clients", title: "Clients", byDefault: true, lines: clients },
  stats: { name: "stats", title: "Stats", byDefault: true, lines: statistics },
  cpu: { name: "cpu", title: "CPU", byDefault: true, lines: cpu },
} satisfies Record<string, Section<AnyNode>>;

export const sections: readonly Section[] = [
  sharedSections.server,
  sharedSections.clients,
  { name: "memory", title: "Memory", byDefault: true, lines: memory },
  { name: "persistence", title: "Persistence", byDefault: true, lines: persistence },
  sharedSections.stats,
  {
    name: "replication",
    title: "Replication",
    byDefault: true,
    lines: (node) => node.replication.infoLines(),
  },
  sharedSections.cpu,
  { name: "modules", title: "Modules", byDefault: true, lines: () => [] },
  {
    name: "commandstats",
    title: "Commandstats",
    byDefault: false,
    lines: commandStatistics,
  },
  { name: "errorstats", title: "Errorstats", byDefault: true, lines: errorStatistics },
  {
    name: "latencystats",
    title: "Latencystats",
    byDefault: false,
    lines: latencyStatistics,
  },
  { name: "cluster", title: "Cluster", byDefault: true, lines: cluster },
  { name: "keyspace", title: "Keyspace", byDefault: true, lines: keyspace },
  {
    name: "hotkeys",
    title: "Hotkeys",
    byDefault: false,
    byNameOnly: true,
    lines: (node) => node.diagnostics.hotKeys.info(),
  },
];

function server(node: AnyNode, nowMs: number): string[] {
  const { configuration, clock, system } = node;
  const uptimeSeconds = Math.max(0, Math.floor((nowMs - node.diagnostics.startedMs) / 1000));
  const hz = configuration.get("hz");
  const zone = configuration.get("availability-zone");
  const shutdownMs = node.shutdown?.leftMs(clock.steadyMs());
  return [
    `redis_version:${reportedVersion(node.configuration)}`,
    `redis_git_sha1:${gitSha}`,
    `redis_git_dirty:${gitDirty}`,
    "redis_build_id:0",
    `redis_mode:${configuration.mode}`,
    `os:${system.operatingSystem}`,
    "arch_bits:64",
    "monotonic_clock:POSIX clock_gettime",
    "multiplexing_api:epoll",
    "atomicvar_api:c11-builtin",
    "gcc_version:0.0.0",
    `process_id:${system.pid}`,
    `process_supervised:${system.supervisor}`,
    `run_id:${node.diagnostics.runId}`,
    `tcp_port:${configuration.clientPort}`,
    `server_time_usec:${Math.floor(clock.nowMs() * 1000)}`,
    `uptime_in_seconds:${uptimeSeconds}`,
    `uptime_in_days:${Math.floor(uptimeSeconds / 86400)}`,
    `hz:${Math.round(1000 / node.cron.intervalMs)}`,
    `configured_hz:${hz}`,
    // The lowest 24 bits of the time in seconds, as in an object's header.
    `lru_clock:${Math.floor(nowMs / 1000) & 0xffffff}`,
    `executable:${system.executable}`,
    `config_file:${system.configFile}`,
    "io_threads_active:0",
    ...(shutdownMs === undefined ? [] : [`shutdown_in_milliseconds:${Math.floor(shutdownMs)}`]),
    ...(zone === "" ? [] : [`availability_zone:${zone}`]),
    `atoll_version:${atollVersion}`,
  ];
}

function clients(node: AnyNode): string[] {
  const nowMs = node.clock.steadyMs();
  const { stats } = node.diagnostics;
  return [
    `connected_clients:${node.clients.size - node.clients.count("replica")}`,
    `cluster_connections:${node.cluster?.router.linkCount ?? 0}`,
    `maxclients:${node.configuration.get("maxclients")}`,
    `client_recent_max_input_buffer:${stats.inputPeak.at(nowMs)}`,
    `client_recent_max_output_buffer:${stats.outputPeak.at(nowMs)}`,
    `blocked_clients:${node.clients.blockedCount}`,
    `tracking_clients:${node.tracking.clientCount}`,
    `clients_in_timeout_table:${node.clients.waits.size + node.clients.blocked.timedCount}`,
  ];
}

function loadLines(load: LoadProgress, nowMs: number): string[] {
  const { startedMs, totalBytes, loadedBytes } = load;
  const seconds = (nowMs - startedMs) / 1000;
  const share = totalBytes > 0 ? loadedBytes / totalBytes : 0;
  return [
    `loading_start_time:${Math.floor(startedMs / 1000)}`,
    `loading_total_bytes:${totalBytes}`,
    `loading_rdb_used_mem:${load.memoryAtSave}`,
    `loading_loaded_bytes:${loadedBytes}`,
    `loading_loaded_perc:${(share * 100).toFixed(2)}`,
    `loading_eta_seconds:${share > 0 ? Math.floor((seconds * (1 - share)) / share) : 1}`,
  ];
}

function appendOnlyLines(file: AppendOnlyFacts): string[] {
  return [
    `aof_current_size:${file.currentBytes}`,
    `aof_base_size:${file.baseBytes}`,
    "aof_pending_rewrite:0",
    `aof_buffer_length:${file.bufferBytes}`,
    `aof_pending_bio_fsync:${file.pendingSyncs}`,
    `aof_delayed_fsync:${file.delayedSyncs}`,
  ];
}

function persistence(node: Node, nowMs: number): string[] {
  const { facts } = node.persistence;
  const file = node.appendOnly.facts;
  const load = file.load ?? facts.load;
  const { savedKeys, totalKeys } = node.engine.snapshot;
  const isAsync = node.gates.has(Gate.AsyncLoading);
  return [
    `loading:${load === undefined || isAsync ? 0 : 1}`,
    `async_loading:${isAsync ? 1 : 0}`,
    "current_cow_peak:0",
    "current_cow_size:0",
    "current_cow_size_age:0",
    `current_fork_perc:${(totalKeys > 0 ? (100 * savedKeys) / totalKeys : 0).toFixed(2)}`,
    `current_save_keys_processed:${savedKeys}`,
    `current_save_keys_total:${totalKeys}`,
    `rdb_changes_since_last_save:${node.engine.counters.stat(Stat.Dirty) - facts.dirtyAtSave}`,
    `rdb_bgsave_in_progress:${facts.saving ? 1 : 0}`,
    `rdb_last_save_time:${Math.floor(node.persistence.lastSaveMs / 1000)}`,
    `rdb_last_bgsave_status:${facts.lastSaveOk ? "ok" : "err"}`,
    `rdb_last_bgsave_time_sec:${facts.lastSaveSeconds}`,
    `rdb_current_bgsave_time_sec:${facts.currentSaveSeconds}`,
    `rdb_saves:${facts.saves}`,
    "rdb_last_cow_size:0",
    `rdb_last_load_keys_expired:${facts.loadedExpired}`,
    `rdb_last_load_keys_loaded:${facts.loadedKeys}`,
    `aof_enabled:${file.enabled ? 1 : 0}`,
    `aof_rewrite_in_progress:${file.rewriting ? 1 : 0}`,
    `aof_rewrite_scheduled:${file.scheduled ? 1 : 0}`,
    `aof_last_rewrite_time_sec:${file.lastRewriteSeconds}`,
    `aof_current_rewrite_time_sec:${file.currentRewriteSeconds}`,
    `aof_last_bgrewrite_status:${file.lastRewriteOk ? "ok" : "err"}`,
    `aof_rewrites:${file.rewrites}`,
    `aof_rewrites_consecutive_failures:${file.failures}`,
    `aof_last_write_status:${file.lastWriteOk ? "ok" : "err"}`,
    "aof_last_cow_size:0",
    "module_fork_in_progress:0",
    "module_fork_last_cow_size:0",
    ...diskUses.map((use) => `disk_written_${use}:${node.diagnostics.diskWrites.total(use)}`),
    ...diskUses.map(
      (use) => `disk_written_${use}_last_day:${node.diagnostics.diskWrites.lastDay(use)}`,
    ),
    ...(file.enabled ? appendOnlyLines(file) : []),
    ...(load === undefined ? [] : loadLines(load, nowMs)),
  ];
}

function cpu(node: AnyNode): string[] {
  const usage = node.system.usage();
  const seconds = (value: number): string => value.toFixed(6);
  return [
    `used_cpu_sys:${seconds(usage.systemSeconds)}`,
    `used_cpu_user:${seconds(usage.userSeconds)}`,
    "used_cpu_sys_children:0.000000",
    "used_cpu_user_children:0.000000",
    `used_cpu_sys_main_thread:${seconds(usage.mainSystemSeconds)}`,
    `used_cpu_user_main_thread:${seconds(usage.mainUserSeconds)}`,
  ];
}

function cluster(node: Node): string[] {
  return [`cluster_enabled:${node.configuration.get("cluster-enabled") ? 1 : 0}`];
}

function keyspace(node: Node): string[] {
  const lines: string[] = [];
  for (let database = 0; database < node.engine.databaseCount; database++) {
    const keys = node.engine.keyCount(database);
    if (keys === 0) continue;
    const expires = node.engine.expiresCount(database);
    const ttl = Math.floor(node.engine.averageTtl(database));
    lines.push(`db${database}:keys=${keys},expires=${expires},avg_ttl=${ttl}`);
  }
  return lines;
}

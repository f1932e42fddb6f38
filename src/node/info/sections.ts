/** The sections of INFO. Titles, names and order of the fields follow those of redis-server. */

import { Stat } from "../../../assembly/abi.ts";
import { Redis } from "../../../assembly/settings.ts";
import { moduleVersion } from "../../base/redis/built-in-modules.ts";
import { atollVersion, gitDirty, gitSha } from "../../base/version.ts";
import type { Configuration } from "../../config/configuration.ts";
import {
  announcedModules,
  reportedVersion,
  reportsAtLeast,
} from "../../config/reported-version.ts";
import { encodeCauses } from "../../health/wire.ts";
import { escapeSeparators } from "../../resp/keeper-info.ts";
import { unusableLocalUsers } from "../access/local-users.ts";
import type { Client } from "../clients/client.ts";
import { noNews } from "../history/keeper-news.ts";
import type { AnyNode, Node } from "../node.ts";
import { commandStatistics, errorStatistics, latencyStatistics } from "./commands.ts";
import { expectedSites } from "./expected-sites.ts";
import { fields, textOf } from "./fields.ts";
import { memory } from "./memory.ts";
import { persistence } from "./persistence.ts";
import { hiddenSeries, retention } from "./retention.ts";
import { statistics } from "./statistics.ts";
import { uplink } from "./uplink.ts";
import { verification } from "./verification.ts";

export interface Section<Parts = Node> {
  readonly name: string;
  readonly title: string;
  /** True if INFO without arguments includes the section. */
  readonly byDefault: boolean;
  /** True for a section that Redis 7.0 lacks: INFO ALL leaves it out. */
  readonly byNameOnly?: boolean;
  /** True for a section that has no title either while it has no fields. */
  readonly isOptional?: boolean;
  readonly text: (node: Parts, nowMs: number, client?: Client) => string;
}

/** The sections that a sentinel has, too. */
export const sharedSections = {
  server: { name: "server", title: "Server", byDefault: true, text: server },
  clients: { name: "clients", title: "Clients", byDefault: true, text: clients },
  stats: { name: "stats", title: "Stats", byDefault: true, text: statistics },
  cpu: { name: "cpu", title: "CPU", byDefault: true, text: cpu },
} satisfies Record<string, Section<AnyNode>>;

export const sections: readonly Section[] = [
  sharedSections.server,
  sharedSections.clients,
  { name: "memory", title: "Memory", byDefault: true, text: memory },
  { name: "persistence", title: "Persistence", byDefault: true, text: persistence },
  sharedSections.stats,
  {
    name: "replication",
    title: "Replication",
    byDefault: true,
    text: (node) => node.replication.infoText(),
  },
  sharedSections.cpu,
  { name: "modules", title: "Modules", byDefault: true, text: modules },
  {
    name: "commandstats",
    title: "Commandstats",
    byDefault: false,
    text: commandStatistics,
  },
  { name: "errorstats", title: "Errorstats", byDefault: true, text: errorStatistics },
  {
    name: "latencystats",
    title: "Latencystats",
    byDefault: false,
    text: latencyStatistics,
  },
  { name: "cluster", title: "Cluster", byDefault: true, text: cluster },
  { name: "uplink", title: "Uplink", byDefault: true, isOptional: true, text: uplink },
  {
    name: "verification",
    title: "Verification",
    byDefault: true,
    isOptional: true,
    text: verification,
  },
  { name: "retention", title: "Retention", byDefault: true, isOptional: true, text: retention },
  {
    name: "hidden-series",
    title: "HiddenSeries",
    byDefault: false,
    byNameOnly: true,
    text: hiddenSeries,
  },
  {
    name: "expected-sites",
    title: "ExpectedSites",
    byDefault: false,
    byNameOnly: true,
    text: expectedSites,
  },
  { name: "keyspace", title: "Keyspace", byDefault: true, text: keyspace },
  {
    name: "hotkeys",
    title: "Hotkeys",
    byDefault: false,
    byNameOnly: true,
    text: (node) => textOf(node.diagnostics.hotKeys.info()),
  },
];

function server(node: AnyNode, nowMs: number): string {
  const { configuration, clock, system } = node;
  const uptimeSeconds = Math.max(0, Math.floor((nowMs - node.diagnostics.startedMs) / 1000));
  const hz = configuration.get("hz");
  const version = reportedVersion(configuration);
  const zone = configuration.get("availability-zone");
  const shutdownMs = node.shutdown?.leftMs(clock.steadyMs());
  // The lowest 24 bits of the time in seconds, as in an object's header.
  const lruClock = Math.floor(nowMs / 1000) & 0xffffff;
  let text = fields`
    redis_version:${version}
    redis_git_sha1:${gitSha}
    redis_git_dirty:${gitDirty}
    redis_build_id:0
    redis_mode:${configuration.mode}
    os:${system.operatingSystem}
    arch_bits:64
    monotonic_clock:POSIX clock_gettime
    multiplexing_api:epoll
    atomicvar_api:c11-builtin
    gcc_version:0.0.0
    process_id:${system.pid}
    process_supervised:${system.supervisor}
    run_id:${node.diagnostics.runId}
    tcp_port:${configuration.clientPort}
    server_time_usec:${Math.floor(clock.nowMs() * 1000)}
    uptime_in_seconds:${uptimeSeconds}
    uptime_in_days:${Math.floor(uptimeSeconds / 86400)}
    hz:${Math.round(1000 / node.cron.intervalMs)}
    configured_hz:${hz}
    lru_clock:${lruClock}
    executable:${system.executable}
    config_file:${system.configFile}
    io_threads_active:0
  `;
  if (shutdownMs !== undefined)
    text += fields`shutdown_in_milliseconds:${Math.floor(shutdownMs)}\n`;
  // Parsers from before Redis 7.2 fail at the colons of an IPv6 address.
  if (reportsAtLeast(configuration, Redis.V7_2)) text += listeners(configuration);
  if (zone !== "") text += fields`availability_zone:${zone}\n`;
  return text + fields`atoll_version:${atollVersion}\n`;
}

/** Each kind of listener has a fixed number, as in Redis. */
function listeners(configuration: Configuration): string {
  const port = configuration.get("port");
  const path = configuration.get("unixsocket");
  const tlsPort = configuration.get("tls-port");
  const binds = configuration.get("bind").join(",bind=");
  let text = "";
  if (port !== 0 && binds !== "") text += fields`listener0:name=tcp,bind=${binds},port=${port}\n`;
  if (path !== "") text += fields`listener1:name=unix,bind=${path}\n`;
  if (tlsPort !== 0 && binds !== "")
    text += fields`listener2:name=tls,bind=${binds},port=${tlsPort}\n`;
  return text;
}

function clients(node: AnyNode): string {
  const nowMs = node.clock.steadyMs();
  const { stats } = node.diagnostics;
  const { counters } = node.engine;
  const counts = fields`
    connected_clients:${node.clients.connectionCount - node.clients.replicas.size}
    cluster_connections:${node.cluster?.router.linkCount ?? 0}
    maxclients:${node.configuration.get("maxclients")}
    client_recent_max_input_buffer:${stats.inputPeak.at(nowMs)}
    client_recent_max_output_buffer:${stats.outputPeak.at(nowMs)}
    blocked_clients:${node.clients.blockedCount}
    tracking_clients:${node.tracking.clientCount}
    pubsub_clients:${node.publisher.subscribers.size}
    watching_clients:${counters.stat(Stat.WatchingClients)}
    clients_in_timeout_table:${node.clients.waits.size + node.clients.blocked.timedCount}
    total_watched_keys:${counters.stat(Stat.WatchedKeys)}
    total_blocking_keys:${node.clients.blocked.keyCount}
    total_blocking_keys_on_nokey:${node.clients.blocked.neededKeyCount}
  `;
  return counts + clientPause(node, nowMs);
}

/** These fields are Valkey's. They appear only during a CLIENT PAUSE. */
function clientPause(node: AnyNode, nowMs: number): string {
  const pause = node.pauses.get("client");
  if (pause === undefined || pause.untilMs <= nowMs) return "";
  return fields`
    paused_reason:client_pause
    paused_actions:${pause.mode}
    paused_timeout_milliseconds:${Math.ceil(pause.untilMs - nowMs)}
  `;
}

function modules({ configuration }: Node): string {
  const rest = `ver=${moduleVersion},api=1,filters=0,usedby=[],using=[],options=[]`;
  return announcedModules(configuration)
    .map(({ name }) => `module:name=${name},${rest}\r\n`)
    .join("");
}

function cpu(node: AnyNode): string {
  const usage = node.system.usage();
  return fields`
    used_cpu_sys:${usage.systemSeconds}|0.000000
    used_cpu_user:${usage.userSeconds}|0.000000
    used_cpu_sys_children:0.000000
    used_cpu_user_children:0.000000
    used_cpu_sys_main_thread:${usage.mainSystemSeconds}|0.000000
    used_cpu_user_main_thread:${usage.mainUserSeconds}|0.000000
  `;
}

function dataAge(node: Node): string {
  const seconds = node.cluster?.dataAge.seconds(node.clock.nowMs());
  return seconds === undefined ? "" : fields`cluster_data_age_seconds:${seconds}\n`;
}

function cluster(node: Node): string {
  const { configuration, plain } = node;
  const text =
    fields`cluster_enabled:${configuration.get("cluster-enabled") ? 1 : 0}\n` +
    dataAge(node) +
    heartbeat(node) +
    keeper(node) +
    site(node) +
    backup(node) +
    durable(node);
  if (!plain.isInUse) return text;
  const counts = plain.countClients();
  return (
    text +
    fields`
      cluster_plain_port:${configuration.get("cluster-plain-port")}
      cluster_plain_tls_port:${configuration.get("cluster-plain-tls-port")}
      cluster_plain_socket_enabled:${Number(configuration.get("cluster-plain-socket") !== "")}
      cluster_plain_unusable_users:${escapeSeparators(unusableLocalUsers(node).join(" "))}
      cluster_plain_way:${plain.strategy}
      cluster_plain_clients_direct:${counts.direct}
      cluster_plain_clients_tunnel:${counts.tunnel}
      cluster_plain_clients_spread:${counts.spread}
      cluster_plain_clients_waiting:${counts.waiting}
      cluster_plain_wait_timeouts:${plain.timeoutCount}
      cluster_plain_forwarded_commands:${plain.spreadCounts.forwarded}
      cluster_plain_unanswered_closes:${plain.spreadCounts.unknownFates}
      cluster_plain_owner_links:${plain.spreadCounts.links}
    `
  );
}

/** This must come before the verdict, because it also reads the box's latest heartbeat. */
function heartbeat(node: Node): string {
  const link = node.cluster?.site.heartbeat;
  if (link === undefined) return "";
  return fields`
    cluster_site_heartbeat_fd:${link.page.descriptor}
    cluster_site_changes:${link.beat()}
  `;
}

function keeper({ configuration, history }: Node): string {
  const isPaused = configuration.get("cluster-keeper-paused");
  const news = history.keeper.latest ?? (isPaused ? noNews : undefined);
  if (news === undefined) return "";
  return fields`
    cluster_keeper_paused:${Number(isPaused)}
    cluster_keeper_state:${news.state}
    cluster_keeper_next:${escapeSeparators(news.text)}
  `;
}

function site(node: Node): string {
  const facts = node.cluster?.site.describe();
  if (facts === undefined) return "";
  return fields`
    cluster_site_health:${facts.health.level}
    cluster_site_reason:${escapeSeparators(facts.health.reason)}
    cluster_site_causes:${encodeCauses(facts.health.causes)}
    cluster_site_notes:${encodeCauses(facts.health.notes ?? [])}
    cluster_site_boxes_vote:${Number(facts.doBoxesVote)}
    cluster_site_voters:${facts.voterCount}
    cluster_site_keeps_voters:${Number(facts.keepsVoters)}
    cluster_site_has_vote:${Number(facts.hasVote)}
    cluster_site_current_replicas:${facts.currentIds.join(" ")}
    cluster_site_unanswered_nodes:${facts.unansweredIds?.join(" ") ?? ""}
    cluster_site_forced_failovers:${facts.forcedCount ?? 0}
    cluster_site_replicas_min:${facts.replicasMin ?? 0}
    cluster_site_prefers_asynchronous:${Number(facts.isAsynchronous === true)}
    cluster_site_sentinel_port:${node.configuration.get("cluster-sentinel-port")}
    cluster_site_refusal:${facts.refusal ?? ""}
    cluster_site_maxmemory:${node.configuration.get("maxmemory")}
    cluster_site_empty_maxmemory:${node.cluster?.site.emptyLimitBytes ?? 0}
    cluster_site_limiting_boxes:${escapeSeparators(facts.limitingBoxes?.join(" ") ?? "")}
    cluster_site_tls:${node.configuration.get("cluster-secret-tls")}
    cluster_site_config_version:${facts.configVersion ?? ""}
    cluster_site_config_differs:${facts.oddSettings?.join(" ") ?? ""}
    cluster_site_databases:${node.configuration.get("cluster-databases")}
    cluster_site_key_events:${node.configuration.text("notify-keyspace-events")}
  `;
}

function backup(node: Node): string {
  const status = node.cluster?.site.backup;
  if (status === undefined) return "";
  return fields`
    cluster_site_backup_state:${status.state}
    cluster_site_backup_age_seconds:${status.ageSeconds ?? -1}
    cluster_site_backup_number:${status.number ?? -1}
    cluster_site_backup_note:${escapeSeparators(status.note)}
    cluster_site_backup_failure:${escapeSeparators(status.failure ?? "")}
  `;
}

function durable(node: Node): string {
  const facts = node.cluster?.durable?.describe();
  if (facts === undefined) return "";
  return fields`
    cluster_durable_state:${facts.state}
    cluster_durable_term:${facts.term}
    cluster_durable_reads:${facts.hasFreshReads ? "fresh" : "stale"}
    cluster_durable_members:${facts.memberIds.join(" ")}
    cluster_durable_current:${facts.currentIds.join(" ")}
    cluster_durable_trouble:${escapeSeparators(facts.trouble)}
    cluster_durable_causes:${encodeCauses(facts.causes)}
    cluster_durable_wait_usec:${facts.waitUs}
    cluster_durable_waits:${facts.waits}
    cluster_durable_waited_usec:${facts.waitedUs}
    cluster_durable_held_clients:${facts.heldClients}
    cluster_durable_held_bytes:${facts.heldBytes}
    cluster_durable_closed_clients:${facts.closedClients}
    cluster_durable_missing_disk_bytes:${facts.missingDiskBytes}
  `;
}

function keyspace(node: Node): string {
  let text = "";
  for (let database = 0; database < node.engine.databaseCount; database++) {
    const keys = node.engine.keyCount(database);
    if (keys === 0) continue;
    const expires = node.engine.expiresCount(database);
    const ttl = Math.floor(node.engine.averageTtl(database));
    // Older exporters report no keys if this line has a fourth field, such as `subexpiry`.
    text += `db${database}:keys=${keys},expires=${expires},avg_ttl=${ttl}\r\n`;
  }
  return text;
}

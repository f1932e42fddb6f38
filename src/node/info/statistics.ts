/**
 * INFO stats. Forks, I/O threads and reply buffers do not exist here, and defragmentation is not counted, so these are
 * 0.
 */
import { Stat } from "../../../assembly/abi.ts";
import type { AnyNode } from "../node.ts";
import { fields } from "./fields.ts";

export function statistics(node: AnyNode): string {
  const { engine } = node;
  const { stats } = node.diagnostics;
  const counters = node.replication?.core.counters ?? { full: 0, partialOk: 0, partialError: 0 };
  const turns = stats.turns.perSecond;
  return fields`
    total_connections_received:${stats.connectionsReceived}
    total_commands_processed:${engine.counters.stat(Stat.Commands)}
    instantaneous_ops_per_sec:${Math.floor(stats.operations.perSecond)}
    total_net_input_bytes:${stats.netInputBytes + stats.replicationInputBytes}
    total_net_output_bytes:${stats.netOutputBytes + stats.replicationOutputBytes}
    total_net_repl_input_bytes:${stats.replicationInputBytes}
    total_net_repl_output_bytes:${stats.replicationOutputBytes}
    instantaneous_input_kbps:${stats.input.perSecond / 1024}|0.00
    instantaneous_output_kbps:${stats.output.perSecond / 1024}|0.00
    instantaneous_input_repl_kbps:${stats.replicationInput.perSecond / 1024}|0.00
    instantaneous_output_repl_kbps:${stats.replicationOutput.perSecond / 1024}|0.00
    rejected_connections:${stats.connectionsRejected}
    sync_full:${counters.full}
    sync_partial_ok:${counters.partialOk}
    sync_partial_err:${counters.partialError}
    expired_keys:${engine.counters.stat(Stat.ExpiredKeys)}
    expired_stale_perc:${engine.counters.stat(Stat.ExpiredStalePercent)}|0.00
    expired_time_cap_reached_count:${stats.expireTimeCapReached}
    expire_cycle_cpu_milliseconds:${Math.floor(stats.expireCycleMs)}
    evicted_keys:${engine.counters.stat(Stat.EvictedKeys)}
    evicted_clients:${stats.evictedClients}
    evicted_scripts:${stats.evictedScripts}
    total_eviction_exceeded_time:0
    current_eviction_exceeded_time:0
    keyspace_hits:${engine.counters.stat(Stat.KeyspaceHits)}
    keyspace_misses:${engine.counters.stat(Stat.KeyspaceMisses)}
    pubsub_channels:${node.publisher.channels.size}
    pubsub_patterns:${node.publisher.patterns.size}
    pubsubshard_channels:${node.publisher.shardChannels.size}
    latest_fork_usec:0
    total_forks:0
    migrate_cached_sockets:${node.diagnostics.stats.migrationConnections}
    slave_expires_tracked_keys:${engine.counters.stat(Stat.ReplicaKeys)}
    active_defrag_hits:0
    active_defrag_misses:0
    active_defrag_key_hits:0
    active_defrag_key_misses:0
    total_active_defrag_time:0
    current_active_defrag_time:0
    tracking_total_keys:${engine.counters.stat(Stat.TrackedKeys)}
    tracking_total_items:${engine.counters.stat(Stat.TrackedItems)}
    tracking_total_prefixes:${node.tracking.prefixCount}
    unexpected_error_replies:${stats.unexpectedErrors}
    total_error_replies:${node.diagnostics.errorReplies}
    dump_payload_sanitizations:0
    total_reads_processed:${stats.reads}
    total_writes_processed:${stats.writes}
    io_threaded_reads_processed:0
    io_threaded_writes_processed:0
    io_threaded_total_prefetch_batches:0
    io_threaded_total_prefetch_entries:0
    client_query_buffer_limit_disconnections:${stats.clientsClosedForInput}
    client_output_buffer_limit_disconnections:${stats.clientsClosedForOutput}
    reply_buffer_shrinks:0
    reply_buffer_expands:0
    eventloop_cycles:${stats.loop.turns}
    eventloop_duration_sum:${Math.floor(stats.loop.busyMs * 1000)}
    eventloop_duration_cmd_sum:${Math.floor(stats.commandMicroseconds)}
    instantaneous_eventloop_cycles_per_sec:${Math.floor(turns)}
    instantaneous_eventloop_duration_usec:${Math.floor(turns && stats.busyMicroseconds.perSecond / turns)}
    acl_access_denied_auth:${node.access.log.counts.get("auth") ?? 0}
    acl_access_denied_cmd:${node.access.log.counts.get("command") ?? 0}
    acl_access_denied_key:${node.access.log.counts.get("key") ?? 0}
    acl_access_denied_channel:${node.access.log.counts.get("channel") ?? 0}
    acl_access_denied_tls_cert:${node.access.log.counts.get("tls-cert") ?? 0}
    acl_access_denied_db:${node.access.log.counts.get("database") ?? 0}
  `;
}

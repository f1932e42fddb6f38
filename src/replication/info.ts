/** The replication section of INFO, and the reply of ROLE. */
import { lineageInfoText } from "../base/redis/lineage.ts";
import { printable } from "../base/text/printable.ts";
import { type ReplicationContext, secondsSince } from "./context.ts";
import type { FailoverState } from "./failover.ts";
import { clientWritesText } from "./missing-data.ts";
import type { PrimarySide } from "./primary.ts";
import type { ReplicaSide } from "./replica.ts";
import { linkIp, linkLagSeconds, linkStateText } from "./replica-link.ts";

/** The reply of ROLE as plain data. Ports and offsets of replicas are sent as bulk strings. */
export type RoleReply =
  | {
      readonly role: "master";
      readonly offset: number;
      readonly replicas: readonly {
        readonly ip: string;
        readonly port: number;
        readonly offset: number;
      }[];
    }
  | {
      readonly role: "slave";
      readonly host: string;
      readonly port: number;
      /** handshake, connect, connecting, sync or connected. */
      readonly state: string;
      /** The replica's replication offset, or -1 while the link is down. */
      readonly offset: number;
    };

/** Returns the replication section of INFO, with the fields of Redis 7.0.15 (genRedisInfoString). */
export function infoReplication(
  context: ReplicationContext,
  primary: PrimarySide,
  replica: ReplicaSide,
  failoverState: FailoverState,
): string {
  const { history, options } = context;
  let text = `# Replication\r\nrole:${replica.isReplica ? "slave" : "master"}\r\n`;
  if (replica.primary !== null) text += `${upstreamLines(context, replica).join("\r\n")}\r\n`;
  text += `connected_slaves:${primary.links.size}\r\n`;
  if (options.minReplicasToWrite > 0 && options.minReplicasMaxLagMs > 0) {
    text += `min_slaves_good_slaves:${primary.goodReplicaCount}\r\n`;
  }
  if (primary.links.size > 0) text += `${linkLines(context, primary).join("\r\n")}\r\n`;
  return (
    `${text}master_failover_state:${failoverState}\r\n` +
    `master_replid:${history.replid}\r\n` +
    `master_replid2:${history.replid2}\r\n` +
    `master_repl_offset:${history.offset}\r\n` +
    `second_repl_offset:${history.secondOffset}\r\n` +
    `repl_backlog_active:${history.backlog === null ? 0 : 1}\r\n` +
    `repl_backlog_size:${options.backlogBytes}\r\n` +
    `repl_backlog_first_byte_offset:${history.backlog?.firstByteOffset ?? 0}\r\n` +
    `repl_backlog_histlen:${history.backlog?.histlen ?? 0}\r\n`
  );
}

function upstreamLines(context: ReplicationContext, replica: ReplicaSide): string[] {
  const { primary, linkUp } = replica;
  if (primary === null) return [];
  const { history, nowMs, options } = context;
  const known = linkUp || replica.resumable;
  const lines = [
    `master_host:${printable(primary.host)}`,
    `master_port:${primary.port}`,
    `master_link_status:${linkUp ? "up" : "down"}`,
    `master_last_io_seconds_ago:${linkUp ? secondsSince(replica.lastIoMs, nowMs) : -1}`,
    `master_sync_in_progress:${replica.state === "transfer" ? 1 : 0}`,
    `slave_read_repl_offset:${known ? replica.readOffset : 1}`,
    `slave_repl_offset:${known ? history.offset : 1}`,
  ];
  // `atoll recover` uses this field to compare replicas that have restarted and have not reached their primary since.
  if (!known && replica.filePoint !== undefined)
    lines.push(`replica_file_offset:${replica.filePoint.offset}`);
  if (!linkUp) lines.push(...lineageLines(context, replica));
  if (replica.transfer !== null) {
    const { totalBytes, readBytes } = replica.transfer.bulk;
    // Before the header arrives, Redis computes 0 / -1 * 100, which C prints as "-0.00".
    const percent = totalBytes < 0 ? "-0.00" : ((readBytes / (totalBytes || 1)) * 100).toFixed(2);
    lines.push(
      `master_sync_total_bytes:${totalBytes}`,
      `master_sync_read_bytes:${readBytes}`,
      `master_sync_left_bytes:${totalBytes - readBytes}`,
      `master_sync_perc:${totalBytes === 0 ? "0.00" : percent}`,
      `master_sync_last_io_seconds_ago:${secondsSince(replica.lastIoMs, nowMs)}`,
    );
  }
  if (!linkUp) {
    const down = replica.downSinceMs;
    const seconds = down === null ? -1 : secondsSince(down, nowMs);
    lines.push(`master_link_down_since_seconds:${seconds}`);
  }
  const { reason, failures, retryAtMs } = replica.missingData;
  if (reason === null && replica.hasClientWrites)
    lines.push(`replica_lacks_data:${clientWritesText}`);
  if (reason !== null) {
    lines.push(
      `replica_lacks_data:${reason}`,
      `master_sync_failures:${failures}`,
      `master_sync_retry_in_seconds:${Math.ceil(Math.max(0, retryAtMs - nowMs) / 1000)}`,
    );
  }
  lines.push(
    // A replica that is missing data reports priority 0, so that Sentinel never promotes it.
    `slave_priority:${reason === null ? options.replicaPriority : 0}`,
    `slave_read_only:${options.replicaReadOnly ? 1 : 0}`,
    `replica_announced:${options.replicaAnnounced ? 1 : 0}`,
  );
  return lines;
}

/**
 * Names the history of a replica's data where the fields of Redis do not: its ID, the offset of its last write, and its
 * ancestors. `atoll recover` ranks copies by it.
 */
function lineageLines({ history, streamLog }: ReplicationContext, replica: ReplicaSide): string[] {
  if (replica.resumable && !streamLog.isKept) return [];
  const point = replica.resumable ? history.lineage : replica.filePoint;
  if (!point?.replid) return [];
  const quietFrom = replica.lineage && streamLog.reach()?.quietFrom;
  const offset = Math.min(point.offset, quietFrom ?? point.offset);
  const lineage = { replid: point.replid, offset, ancestors: point.ancestors ?? [] };
  return [`replica_lineage:${lineageInfoText(lineage)}`];
}

function linkLines(context: ReplicationContext, primary: PrimarySide): string[] {
  return [...primary.links.values()].map(
    (link, index) =>
      `slave${index}:ip=${printable(linkIp(link))},port=${link.traits.listeningPort},` +
      `state=${linkStateText(link.state)},offset=${link.ackOffset},` +
      `lag=${linkLagSeconds(link, context.nowMs)}`,
  );
}

export function roleReply(
  context: ReplicationContext,
  primary: PrimarySide,
  replica: ReplicaSide,
): RoleReply {
  const { offset } = context.history;
  if (replica.primary === null) {
    const online = [...primary.links.values()].filter((link) => link.state === "online");
    return {
      role: "master",
      offset,
      replicas: online.map((link) => ({
        ip: linkIp(link),
        port: link.traits.listeningPort,
        offset: link.ackOffset,
      })),
    };
  }
  const state = replica.state === "transfer" ? "sync" : replica.state;
  return {
    role: "slave",
    host: replica.primary.host,
    port: replica.primary.port,
    state,
    offset: replica.linkUp ? offset : -1,
  };
}

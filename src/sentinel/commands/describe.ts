/**
 * The replies that describe instances and scripts. Clients parse them, so fields and their order are those of Redis.
 */
import {
  array,
  bulk,
  bulkMap,
  bulks,
  integer,
  nullValue,
  type ReplyValue,
} from "../../base/redis/reply.ts";
import type { Context } from "../context.ts";
import type { Group, Instance, Peer, ScriptJob, Server } from "../state.ts";

/** A field without a value is left out. */
type Fields = Readonly<Record<string, string | number | undefined>>;

export function fieldMap(fields: Fields): ReplyValue {
  return bulkMap(
    Object.entries(fields).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, bulk(String(value))] as const],
    ),
  );
}

/** Whole milliseconds since then, and 0 for never. */
function age({ nowMs }: Context, sinceMs: number): number {
  return sinceMs === 0 ? 0 : Math.floor(nowMs - sinceMs);
}

export function describePrimary(context: Context, group: Group): ReplyValue {
  const { primary, settings } = group;
  return fieldMap({
    name: group.name,
    ...serverFields(context, group, primary),
    "config-epoch": group.configEpoch,
    "num-slaves": group.replicas.length,
    "num-other-sentinels": group.peers.length,
    quorum: settings.quorum,
    "failover-timeout": settings.failoverTimeoutMs,
    "parallel-syncs": settings.parallelSyncs,
    "notification-script": settings.notificationScript || undefined,
    "client-reconfig-script": settings.reconfigScript || undefined,
  });
}

export function describeReplica(context: Context, group: Group, replica: Server): ReplyValue {
  const { info } = replica;
  return fieldMap({
    name: context.label(replica.address),
    ...serverFields(context, group, replica),
    "master-link-down-time": info?.linkDownMs ?? 0,
    "master-link-status": info?.isLinkUp ? "ok" : "err",
    "master-host": info?.primary?.host ?? "?",
    "master-port": info?.primary?.port ?? 0,
    "slave-priority": info?.priority ?? 100,
    "slave-repl-offset": info?.role === "slave" ? info.offset : 0,
    "replica-announced": Number(info?.isAnnounced ?? true),
  });
}

export function describePeer(context: Context, group: Group, peer: Peer): ReplyValue {
  return fieldMap({
    name: peer.id,
    ...commonFields(context, group, peer),
    "last-hello-message": age(context, peer.lastHelloMs),
    "voted-leader": peer.vote?.leader ?? "?",
    "voted-leader-epoch": peer.vote?.epoch ?? 0,
  });
}

function serverFields(context: Context, group: Group, server: Server): Fields {
  return {
    ...commonFields(context, group, server),
    "info-refresh": age(context, server.infoMs),
    "role-reported": server.role,
    "role-reported-time": age(context, server.roleSinceMs),
  };
}

function commonFields(context: Context, group: Group, instance: Instance): Fields {
  const { address, contact, downSinceMs } = instance;
  const isPrimary = instance === group.primary;
  const agreedSinceMs = isPrimary ? group.agreedDownSinceMs : 0;
  return {
    ip: context.hostOf(address),
    port: address.port,
    runid: instance.kind === "server" ? (instance.info?.runId ?? "") : instance.id,
    flags: flagsOf(group, instance),
    "link-pending-commands": contact.pending,
    "link-refcount": contact.users,
    "failover-state": isPrimary ? group.failover?.step : undefined,
    "last-ping-sent": age(context, contact.silentSinceMs),
    "last-ok-ping-reply": age(context, contact.lastValidPongMs),
    "last-ping-reply": age(context, contact.lastPongMs),
    "s-down-time": downSinceMs === 0 ? undefined : age(context, downSinceMs),
    "o-down-time": agreedSinceMs === 0 ? undefined : age(context, agreedSinceMs),
    "down-after-milliseconds": group.settings.downAfterMs,
  };
}

function flagsOf({ primary, failover, agreedDownSinceMs }: Group, instance: Instance): string {
  const isPrimary = instance === primary;
  const server = instance.kind === "server" ? instance : undefined;
  const replica = isPrimary ? undefined : server;
  return [
    instance.downSinceMs !== 0 && "s_down",
    isPrimary && agreedDownSinceMs !== 0 && "o_down",
    isPrimary ? "master" : replica ? "slave" : "sentinel",
    (!instance.contact.isOpen || server?.subscription.isOpen === false) && "disconnected",
    instance.kind === "sentinel" && instance.seesPrimaryDown && "master_down",
    isPrimary && failover && "failover_in_progress",
    replica && replica === failover?.promoted && "promoted",
    replica?.reconf && `reconf_${replica.reconf}`,
    isPrimary && failover?.cause === "forced" && "force_failover",
    isPrimary && failover?.cause === "coordinated" && "coordinated_failover",
    server?.isScriptKillSent && "script_kill_sent",
  ]
    .filter(Boolean)
    .join(",");
}

/** For each server the age of its last reply to INFO, and that reply. */
export function cachedInfo(context: Context, { primary, replicas }: Group): ReplyValue {
  return array(
    [primary, ...replicas].map(({ info, infoMs }) =>
      array([integer(age(context, infoMs)), info ? bulk(info.text) : nullValue]),
    ),
  );
}

export function describeScript(context: Context, job: ScriptJob): ReplyValue {
  const sinceMs = age(context, job.startMs);
  return bulkMap([
    ["argv", bulks(job.argv)],
    ["flags", bulk(job.isRunning ? "running" : "scheduled")],
    ["pid", bulk(String(job.pid))],
    job.isRunning
      ? ["run-time", bulk(String(sinceMs))]
      : ["run-delay", bulk(String(Math.max(0, -sinceMs)))],
    ["retry-num", bulk(String(job.attempts))],
  ]);
}

import { Command } from "../../../assembly/command-ids.ts";
import { splitAddress } from "../../base/net/address.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import { isRestore } from "../../persistence/recovery.ts";
import { COMPARISON_CAPABILITY } from "../../replication/comparison/messages.ts";
import type { FailoverRequest, SyncRequest } from "../../replication/events.ts";
import { FSYNC_REQUEST } from "../../replication/primary.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import { type HostReply, noReply } from "../host-command.ts";
import type { NodeReplication } from "../replication/replication.ts";
import { type Handler, type HostCall, notAnInteger, syntaxError } from "./host-call.ts";

/**
 * Returns the handlers of REPLICAOF, SLAVEOF, FAILOVER, REPLCONF, PSYNC and SYNC. The replication core writes their
 * replies. `otherOptions` handles the REPLCONF options that are unrelated to replication.
 */
export function replicationHandlers(
  replication: NodeReplication,
  otherOptions: ReadonlyMap<string, Handler> = new Map(),
): ReadonlyMap<Command, Handler> {
  return new Map<Command, Handler>([
    [Command.ReplicaOf, (call) => replicaof(replication, call)],
    [Command.SlaveOf, (call) => replicaof(replication, call)],
    [Command.Failover, (call) => failover(replication, call)],
    [Command.ReplConf, (call) => replconf(replication, otherOptions, call)],
    [Command.PSync, (call) => psync(replication, call)],
    [Command.Sync, (call) => sync(replication, call, null)],
  ]);
}

function replicaof(replication: NodeReplication, call: HostCall): HostReply {
  const { node } = call;
  const waiting = node.clients.blocked.size + node.clients.waits.size;
  const reply = replication.downstream.onCall(call, {
    kind: "replicaof",
    clientId: call.client.id,
    host: call.text(1),
    port: call.text(2),
    clientInfo: node.clients.describeForLog(call.client),
  });
  // Clients that were blocked have received an error.
  if (node.clients.blocked.size + node.clients.waits.size < waiting) call.countFailure();
  return reply;
}

function replconf(
  replication: NodeReplication,
  otherOptions: ReadonlyMap<string, Handler>,
  call: HostCall,
): HostReply {
  const isOnLink = call.client.kind === "master" || call.client.kind === "replica";
  if (isOnLink && call.count === 5 && call.word(3) === COMPARISON_CAPABILITY) {
    call.node.cluster?.comparison.onMessage(call.client, call.text(4));
    return noReply;
  }
  if (replication.upstream.isStreamClient(call.client)) {
    if (call.word(1) !== "getack") return noReply;
    replication.upstream.acknowledge();
    if (call.count === 3 && call.word(2) === FSYNC_REQUEST) call.node.appendOnly.syncSoon();
    return noReply;
  }
  const other = otherOptions.get(call.word(1));
  if (other !== undefined) return other(call);
  const args = call.textsFrom(1);
  return replication.downstream.onCall(call, { kind: "replconf", clientId: call.client.id, args });
}

function psync(replication: NodeReplication, call: HostCall): HostReply {
  const request = { replid: call.text(1), offset: call.text(2) };
  if (call.count <= 3 || call.word(3) !== "failover") return sync(replication, call, request);
  const failoverBy = call.node.clients.describeForLog(call.client);
  return sync(replication, call, { ...request, failoverBy });
}

function sync(
  replication: NodeReplication,
  call: HostCall,
  request: SyncRequest | null,
): HostReply {
  // As in Redis. The lines for a monitor would be in the middle of the data.
  if (call.client.isMonitor) return noReply;
  if (call.client.link.carrier !== undefined) {
    return error(
      "ERR replication is not forwarded by the plain port. Connect to the regular client port of the primary",
    );
  }
  const { cluster } = call.node;
  const { link, id } = call.client;
  const peerIp = splitAddress(link.remoteAddress).host;
  const refuse = (owner: string): HostReply => {
    const address = replication.core.announcedAddress(id, peerIp);
    if (address !== null) cluster?.onReplicaRefused(address);
    return error(`NOMASTERLINK This master has lost writes that ${owner}`);
  };
  if (
    cluster !== undefined &&
    request !== null &&
    mayBeAhead(cluster, replication, call.client.id, request)
  ) {
    const replid = request.replid.replace("?", "");
    const position = Number(request.offset) - 1;
    const leadBytes = replication.core.bytesBehind(replid, position, cluster.historyBeforeStart);
    if (cluster.onReplicaAhead(leadBytes)) return refuse("you have");
  }
  // A new replica would get what is left of the data, and could be elected with it.
  if (request !== null && cluster?.core.queries.isHandingOver) return refuse("another replica has");
  if (cluster?.core.queries.refusesSync(request?.replid) && !replication.core.isSalvaging(id))
    return refuse("another copy may have");
  const pendingOutput = link.pendingBytes > 0;
  const event = { kind: "sync", clientId: id, peerIp, pendingOutput, request } as const;
  const reply = replication.downstream.onCall(call, event);
  // The reply is sent at the end of this turn, when the ID is saved.
  if (!replication.isReplica && call.client.kind === "replica" && !replication.core.isSalvaging(id))
    cluster?.onHistoryShared(
      replication.replicationId,
      replication.core.replicaAddress(id) ?? undefined,
    );
  return reply;
}

/** Returns true if the replica has writes that this node has lost by a restart. */
export function mayBeAhead(
  cluster: ClusterRuntime,
  replication: NodeReplication,
  clientId: number,
  request: SyncRequest,
): boolean {
  if (cluster.core.queries.hadOldFile) {
    if (!request.replid.startsWith("?")) return true;
    // The replica has restarted, too. An old nodes.conf may name no history to compare with, so the offsets decide.
    const isFurther = Number(request.offset) - 1 > replication.core.offset;
    if (isFurther && !isRestore(cluster.startFiles.worth.kind)) return true;
  }
  const replid = request.replid.replace("?", "");
  // nodes.conf is from a backup, too.
  if (replication.core.isOvertaken(clientId, replid, cluster.historyBeforeStart)) return true;
  const { kind, endsEarly } = cluster.startFiles.worth;
  const last = endsEarly ? replid : cluster.historyBeforeStart;
  // A restore clears `historyBeforeStart`. If it is set again, the node has served since, and its log may have lost
  // that.
  return replication.isBehind(request, last, kind === "whole");
}

function failover(replication: NodeReplication, call: HostCall): HostReply {
  if (call.node.configuration.get("cluster-enabled")) {
    return error("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.");
  }
  const isAbort = call.count === 2 && call.word(1) === "abort";
  const request = isAbort ? null : parseFailover(call);
  if (request !== null && "error" in request) return request.error;
  return replication.downstream.onCall(call, {
    kind: "failover",
    clientId: call.client.id,
    request,
  });
}

/** Parses `FAILOVER [TO host port [FORCE]] [TIMEOUT milliseconds]`, in any order. */
function parseFailover(call: HostCall): FailoverRequest | { readonly error: ReplyValue } {
  let target: FailoverRequest["target"] = null;
  let timeoutMs: number | null = null;
  let force = false;
  for (let at = 1; at < call.count; at++) {
    const word = call.word(at);
    const left = call.count - at - 1;
    if (word === "timeout" && left >= 1 && timeoutMs === null) {
      timeoutMs = call.integer(++at) ?? null;
      if (timeoutMs === null) return { error: notAnInteger };
      if (timeoutMs <= 0) return { error: error("ERR FAILOVER timeout must be greater than 0") };
    } else if (word === "to" && left >= 2 && target === null) {
      const port = call.integer(at + 2);
      if (port === undefined) return { error: notAnInteger };
      target = { host: call.text(at + 1), port };
      at += 2;
    } else if (word === "force" && !force) force = true;
    else return { error: syntaxError };
  }
  return { target, timeoutMs, force };
}

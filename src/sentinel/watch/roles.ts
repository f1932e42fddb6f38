/**
 * Processes the INFO replies of monitored servers, and reconfigures any server whose role or primary differs from the
 * sentinel's configuration.
 */

import type { Address } from "../../base/net/address.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { addReplica, isReachable, votesNeeded } from "../groups.ts";
import type { Group, Server } from "../state.ts";
import { noteRefusal } from "./links.ts";
import { parseServerInfo, type ServerInfo } from "./server-info.ts";

export function onInfo(context: Context, group: Group, server: Server, reply: Reply): void {
  const { nowMs } = context;
  server.isInfoPending = false;
  if (/^NOPERM|^ERR unknown command/.test(reply.text))
    noteRefusal(context, group, server, reply.text);
  const info = reply.type === "error" ? undefined : parseServerInfo(reply.text);
  if (info === undefined) return;
  const old = server.info;
  const isPrimary = server === group.primary;
  const isMember = !group.rivals.includes(server);
  server.info = info;
  server.infoMs = nowMs;
  server.infoAsOfMs = server.infoAskedMs;
  if (old !== undefined && old.runId !== info.runId && isMember)
    onRestart(context, group, server, old);
  if (old?.primary?.host !== info.primary?.host || old?.primary?.port !== info.primary?.port)
    server.followsSinceMs = nowMs;
  if (info.role !== server.role) {
    server.role = info.role;
    server.roleSinceMs = nowMs;
    // The primary may have handed over to it.
    if (!isPrimary && info.role === "master") group.primary.infoWantedMs = nowMs;
    const channel = isPrimary === (info.role === "master") ? "+role-change" : "-role-change";
    if (isMember)
      context.report("verbose", channel, group, server, `new reported role is ${info.role}`);
  }
  if (info.role === "slave" && follows(context, info, group.primary.address))
    server.isDemoted = false;
  if (isPrimary) for (const address of info.replicas) learnReplica(context, group, address);
}

function onRestart(
  context: Context,
  group: Group,
  server: Server,
  { replicationId }: ServerInfo,
): void {
  context.report("notice", "+reboot", group, server);
  if (server !== group.primary) return;
  if (server.info?.isLoading) server.rebootMs = context.nowMs;
  group.restart = { atMs: context.nowMs, replicationId, replicas: [...group.replicas] };
  for (const replica of group.replicas) replica.infoWantedMs = context.nowMs;
}

function learnReplica(context: Context, group: Group, address: Address): void {
  if (!context.isUsable(address.host)) {
    if (context.state.settings.resolveHostnames) return;
    const text =
      `A replica of '${group.name}' announces a host name. ` +
      "It is ignored without 'sentinel resolve-hostnames yes'.";
    context.warnOnce(group, "names", text);
    return;
  }
  const replica = addReplica(context, group, address);
  if (replica === undefined) return;
  context.report("notice", "+slave", group, replica);
  context.save();
}

export function follows(context: Context, info: ServerInfo | undefined, primary: Address): boolean {
  return info?.primary !== undefined && context.isSame(info.primary, primary);
}

/** A server that has answered INFO. */
export type KnownServer = Server & { readonly info: ServerInfo };

export function hasInfo(server: Server): server is KnownServer {
  return server.info !== undefined;
}

/** Returns true if it answers, and has lately said that it is a primary. */
export function isWorkingPrimary({ nowMs, state }: Context, server: Server): boolean {
  return (
    isReachable(server) &&
    server.info?.role === "master" &&
    nowMs - server.infoMs < 2 * state.periods.info
  );
}

/**
 * Sends REPLICAOF, and has the server store it. These are no transaction: where CONFIG is disabled, that would fail as
 * a whole. Without a primary, the server becomes one, for which our vote must be on disk.
 */
export function sendReplicaOf(
  context: Context,
  group: Group,
  server: Server,
  primary?: Address,
): void {
  const target =
    primary === undefined ? ["NO", "ONE"] : [context.hostOf(primary), String(primary.port)];
  context.send(group, server, ["SLAVEOF", ...target], { kind: "replicaof" }, primary === undefined);
  server.followsSinceMs = context.nowMs;
}

export function onReplicaOfReply(
  context: Context,
  group: Group,
  server: Server,
  reply: Reply,
): void {
  // Where another sentinel was first, the clients have been closed once already.
  const isChanged = !reply.text.startsWith("OK Already");
  if (reply.type !== "error") finishRoleChange(context, group, server, isChanged);
  else {
    const label = context.label(server.address);
    context.warnOnce(
      group,
      `replicaof ${label}`,
      `${label} refuses REPLICAOF: ${reply.text.slice(0, 200)}`,
    );
  }
}

/** Its clients are closed, so that they ask a sentinel again. */
export function finishRoleChange(
  context: Context,
  group: Group,
  server: Server,
  closesClients = true,
): void {
  for (const type of closesClients ? ["normal", "pubsub"] : [])
    context.send(group, server, ["CLIENT", "KILL", "TYPE", type], { kind: "other" });
  context.send(group, server, ["CONFIG", "REWRITE"], { kind: "other" });
  // Also if a question was sent in this very millisecond.
  server.infoWantedMs = Math.max(context.nowMs, server.infoAskedMs + 1);
}

/** Makes a replica follow the primary, once it is unlikely that a later failover has arranged it as it is. */
export function correctReplica(context: Context, group: Group, replica: Server): void {
  const { nowMs } = context;
  const { primary } = group;
  const { info } = replica;
  if (info === undefined || follows(context, info, primary.address) || replica.reconf === "sent")
    return;
  // Both must have answered lately: a replica is never sent to a primary that may not work.
  const isCurrent =
    replica.infoAsOfMs >= replica.infoWantedMs && replica.contact.silentSinceMs === 0;
  if (!isCurrent || !isReachable(replica) || info.isLoading || !isWorkingPrimary(context, primary))
    return;
  // The primary under a second address must not become its own replica.
  if (info.runId === primary.info?.runId || primary.infoAsOfMs < primary.infoWantedMs) return;
  // Our own failover moves the replicas itself, a few at a time. It leaves only the old primary to this function.
  if (
    group.failover !== undefined &&
    !(group.failover.step === "reconf_slaves" && replica.isDemoted)
  )
    return;
  if (isClaimed(context, group, replica)) return;
  // It may be part of a failover of which we have not heard. Its hellos, or its end, get the time to arrive.
  const waitedMs = nowMs - replica.followsSinceMs;
  const spreadMs = 4 * context.state.periods.publish;
  if (replica.isDemoted && isConfirmed(context, group, replica)) replica.isDemoted = false;
  else if (
    info.role === "slave" ? waitedMs <= group.settings.failoverTimeoutMs : waitedMs <= spreadMs
  )
    return;
  else if (info.role === "master" && nowMs - replica.roleSinceMs <= spreadMs) return;
  sendReplicaOf(context, group, replica, primary.address);
  context.report(
    "notice",
    info.role === "master" ? "+convert-to-slave" : "+fix-slave-config",
    group,
    replica,
  );
}

/** Two sentinels that each demote the other's primary would leave none. */
function isClaimed(context: Context, group: Group, server: Server): boolean {
  return group.peers.some(
    (peer) =>
      isReachable(peer) &&
      peer.claim !== undefined &&
      peer.claim.epoch >= group.configEpoch &&
      context.isSame(peer.claim.address, server.address),
  );
}

/**
 * Returns true if no later failover can have chosen this server again: we lead the present one, or enough sentinels
 * have just named our epoch, and we have voted in no later one.
 */
function isConfirmed({ nowMs, state }: Context, group: Group, server: Server): boolean {
  if (group.failover !== undefined) return true;
  if (group.vote.epoch > group.configEpoch) return false;
  // A history that continues our primary's comes from a later promotion.
  if (server.info?.formerReplicationId === group.primary.info?.replicationId) return false;
  const agreeing = group.peers.filter(
    ({ claim, lastHelloMs }) =>
      claim?.epoch === group.configEpoch && nowMs - lastHelloMs < 2 * state.periods.publish,
  );
  return 1 + agreeing.length >= votesNeeded(group);
}

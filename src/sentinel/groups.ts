/**
 * Adds, finds and removes groups and their members. A group is a monitored primary with its replicas and sentinels. The
 * caller is responsible for saving the configuration and announcing the change.
 */

import { sentinelMembersMax } from "../base/limits.ts";
import type { Address } from "../base/net/address.ts";
import { sentinelVotesNeeded } from "../base/redis/votes.ts";
import type { Context } from "./context.ts";
import { Contact, Group, type Instance, Peer, Server } from "./state.ts";

export function addGroup(context: Context, name: string, address: Address, quorum: number): Group {
  const { periods, groups } = context.state;
  const group = new Group(name, new Server(address, "master", context.nowMs), {
    quorum,
    downAfterMs: periods.defaultDownAfter,
    failoverTimeoutMs: periods.defaultFailoverTimeout,
    parallelSyncs: 1,
    rebootDownAfterMs: 0,
    authUser: "",
    authPass: "",
    notificationScript: "",
    reconfigScript: "",
    renames: new Map(),
  });
  groups.set(name, group);
  return group;
}

export function removeGroup(context: Context, group: Group): void {
  for (const instance of instancesOf(group)) release(context, instance);
  context.state.groups.delete(group.name);
}

/** SENTINEL RESET: forgets all but the primary's address, the settings and the epochs. */
export function resetGroup(context: Context, old: Group): Group {
  for (const instance of instancesOf(old)) release(context, instance);
  const group = new Group(
    old.name,
    new Server(old.primary.address, "master", context.nowMs),
    old.settings,
  );
  group.primary.isHearsay = old.primary.isHearsay;
  group.configEpoch = old.configEpoch;
  group.vote = old.vote;
  context.state.groups.set(group.name, group);
  return group;
}

export function serversOf({ primary, replicas, rivals }: Group): Server[] {
  return [primary, ...replicas, ...rivals];
}

export function instancesOf(group: Group): Instance[] {
  return [...serversOf(group), ...group.peers];
}

export function findServer(context: Context, group: Group, address: Address): Server | undefined {
  return serversOf(group).find((server) => context.isSame(server.address, address));
}

/** Returns undefined if the group has this server already, or is full. */
export function addReplica(context: Context, group: Group, address: Address): Server | undefined {
  const known = findServer(context, group, address);
  if (known !== undefined) known.isHearsay &&= group.primary.isHearsay;
  if (known !== undefined && !group.rivals.includes(known)) return undefined;
  if (group.replicas.length >= sentinelMembersMax) return undefined;
  const replica = known ?? new Server(address, "slave", context.nowMs);
  replica.isHearsay = group.primary.isHearsay;
  group.rivals = group.rivals.filter((rival) => rival !== known);
  group.replicas.push(replica);
  return replica;
}

/** Returns a server that another process calls the primary. */
export function rumouredServer(address: Address, nowMs: number): Server {
  const server = new Server(address, "master", nowMs);
  server.isHearsay = true;
  return server;
}

/** A file may list one server under two names, which shows when they are resolved. */
export function dropTwins(context: Context, group: Group): void {
  for (const replica of group.replicas) {
    if (findServer(context, group, replica.address) === replica) continue;
    group.replicas = group.replicas.filter((other) => other !== replica);
    release(context, replica);
    context.save();
  }
}

/** Returns undefined if the group is full. */
export function addPeer(
  context: Context,
  group: Group,
  id: string,
  address: Address,
): Peer | undefined {
  if (group.peers.length >= sentinelMembersMax) return undefined;
  const twin = [...context.state.groups.values()]
    .flatMap(({ peers }) => peers)
    .find((peer) => peer.id === id && context.isSame(peer.address, address));
  if (twin !== undefined) twin.contact.users++;
  const peer = new Peer(id, twin?.contact ?? new Contact(address, context.nowMs), context.nowMs);
  group.peers.push(peer);
  return peer;
}

export function removePeer(context: Context, group: Group, peer: Peer): void {
  group.peers = group.peers.filter((other) => other !== peer);
  release(context, peer);
}

export function release(context: Context, instance: Instance): void {
  if (--instance.contact.users === 0) context.closeLink(instance.contact);
  if (instance.kind === "server") context.closeLink(instance.subscription);
}

/** Closes the links, so that the next ones log in with changed credentials. */
export function reconnect(context: Context, instances: readonly Instance[]): void {
  for (const instance of instances) {
    context.closeLink(instance.contact);
    instance.contact.attemptMs = 0;
    if (instance.kind === "server") context.closeLink(instance.subscription);
  }
}

/**
 * Makes the server at this address the group's primary, and announces it. The old one becomes a replica, unless its
 * address was a mistake. Links and what is known about the servers stay.
 */
export function switchPrimary(
  context: Context,
  group: Group,
  address: Address,
  keepsOld = true,
): void {
  const { nowMs } = context;
  const old = group.primary;
  const next = findServer(context, group, address) ?? rumouredServer(address, nowMs);
  const change = `${group.name} ${context.words(old.address)} ${context.words(next.address)}`;
  context.announce("warning", "+switch-master", change, group);
  group.primary = next;
  group.replicas = group.replicas.filter((replica) => replica !== next);
  group.rivals = group.rivals.filter((rival) => rival !== next);
  if (keepsOld && group.replicas.length < sentinelMembersMax) group.replicas.push(old);
  else release(context, old);
  old.isDemoted = true;
  next.isDemoted = false;
  next.roleSinceMs = nowMs;
  next.rebootMs = 0;
  group.agreedDownSinceMs = group.holdUntilMs = group.emptiedMs = group.disputedSinceMs = 0;
  group.failover = group.restart = group.doubt = undefined;
  group.lacksReplica = false;
  group.warned.clear();
  for (const peer of group.peers) peer.seesPrimaryDown = false;
  for (const server of serversOf(group)) {
    server.reconf = undefined;
    server.followsSinceMs = server.infoWantedMs = nowMs;
  }
  spreadNow(group);
  for (const replica of group.replicas) context.report("notice", "+slave", group, replica);
  if (old.downSinceMs !== 0 && group.replicas.includes(old))
    context.report("warning", "+sdown", group, old);
  context.save();
}

/** Has the next hellos sent at once. */
export function spreadNow(group: Group): void {
  for (const instance of instancesOf(group)) instance.helloSentMs = 0;
}

export function runReconfigScript(
  context: Context,
  group: Group,
  role: "leader" | "observer",
  to: Address,
): void {
  const script = group.settings.reconfigScript;
  const ends = [group.primary.address, to].flatMap((end) => [
    context.hostOf(end),
    String(end.port),
  ]);
  if (script !== "") context.queueScript([script, group.name, role, "start", ...ends]);
}

/** A leader needs the majority of all sentinels that the group has ever had, and at least the quorum. */
export function votesNeeded({ peers, settings }: Group): number {
  return sentinelVotesNeeded(peers.length + 1, settings.quorum);
}

export function isReachable({ contact, downSinceMs }: Instance): boolean {
  return contact.isOpen && downSinceMs === 0;
}

/** Returns true if enough sentinels can be reached to elect a leader. */
export function canElect(group: Group): boolean {
  return 1 + group.peers.filter(isReachable).length >= votesNeeded(group);
}

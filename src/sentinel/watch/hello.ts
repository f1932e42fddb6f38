/**
 * The hello message, by which sentinels find each other and spread a failover:
 *   ip,port,id,current epoch,name,primary's ip,primary's port,configuration epoch
 */

import type { Address } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import { addressOf } from "../address.ts";
import type { Context } from "../context.ts";
import { addPeer, removePeer, runReconfigScript, spreadNow, switchPrimary } from "../groups.ts";
import type { Group, Instance, Peer } from "../state.ts";
import { hasRoom, helloChannel } from "./links.ts";
import { isWorkingPrimary } from "./roles.ts";

export function sendHelloIfDue(context: Context, group: Group, to: Instance): void {
  const { state, nowMs } = context;
  if (isGivingWay(context, group, to)) {
    // The next link is free for our commands.
    if (to.contact.awaitsHello) context.closeLink(to.contact);
    return;
  }
  if (nowMs - to.helloSentMs < state.periods.publish || !hasRoom(to)) return;
  to.helloSentMs = nowMs;
  to.contact.awaitsHello = true;
  const { host, port } = context.ownAddress(to.contact.localIp);
  const { address } = group.primary;
  const own = `${host},${port},${state.id},${state.currentEpoch}`;
  const text = `${own},${group.name},${context.hostOf(address)},${address.port},${group.configEpoch}`;
  context.send(group, to, ["PUBLISH", helloChannel, text], { kind: "hello" });
}

/**
 * Returns true for a primary that is about to be told to become a replica. Operators pause its writes before that. If a
 * hello held up our command, the waiting writes would run first, and be lost.
 */
function isGivingWay(
  context: Context,
  { failover, primary, replicas }: Group,
  to: Instance,
): boolean {
  const { nowMs, state } = context;
  if (to.kind !== "server" || to.downSinceMs !== 0) return false;
  if (to === primary) return failover?.cause === "coordinated" && failover.step !== "reconf_slaves";
  // However long a slow link takes.
  if (to.role === "master" && replicas.includes(to) && isWorkingPrimary(context, primary))
    return true;
  return to.isDemoted && nowMs - to.followsSinceMs < state.periods.publish;
}

/** Returns true for an ID that is one word in the log and in the file. */
export function isSentinelId(text: string): boolean {
  return /^[!-~]{1,40}$/.test(text);
}

/** Returns undefined for what is no epoch, or leaves no room for later ones. */
export function parseEpoch(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Returns the group that the message is about. */
export function onHello(context: Context, text: string): Group | undefined {
  const fields = text.split(",", 9);
  const group = context.state.groups.get(fields[4] ?? "");
  if (group === undefined || fields[2] === context.state.id || fields.length > 8) return undefined;
  // Nearly every hello repeats the last one of its sender.
  const repeater = group.peers.find(({ lastHello }) => lastHello === text);
  if (repeater !== undefined) {
    repeater.lastHelloMs = context.nowMs;
    return group;
  }
  const [host, port, id = "", current, , primaryHost, primaryPort, configured] = fields;
  const sender = addressOf(host, port);
  const primary = addressOf(primaryHost, primaryPort);
  const currentEpoch = parseEpoch(current);
  const epoch = parseEpoch(configured);
  if (!sender || !primary || currentEpoch === undefined || epoch === undefined) return undefined;
  if (!isSentinelId(id)) return undefined;
  const peer = learnPeer(context, group, id, sender);
  context.raiseEpoch(group, Math.max(currentEpoch, epoch));
  if (peer !== undefined) peer.lastHelloMs = context.nowMs;
  if (!context.isUsable(primary.host)) return group;
  if (peer !== undefined) {
    peer.claim = { address: primary, epoch };
    peer.lastHello = context.isSame(peer.address, sender) ? text : "";
  }
  if (epoch > group.configEpoch) adopt(context, group, peer, primary, epoch);
  return group;
}

/**
 * The greater epoch always wins, because only an election or an operator makes one. It ends our own earlier failover.
 */
function adopt(
  context: Context,
  group: Group,
  from: Peer | undefined,
  primary: Address,
  epoch: number,
): void {
  group.configEpoch = epoch;
  context.save();
  spreadNow(group);
  if (!context.isSame(primary, group.primary.address)) {
    if (from !== undefined) context.report("warning", "+config-update-from", group, from);
    runReconfigScript(context, group, "observer", primary);
    const own = group.failover;
    switchPrimary(context, group, primary);
    // A replica that we have promoted in vain is a second primary.
    if (own?.promoted !== undefined && own.promoted !== group.primary)
      own.promoted.isDemoted = true;
  } else if (epoch >= group.vote.epoch) {
    // The leader that we have voted for has finished.
    group.holdUntilMs = 0;
    group.failover = undefined;
  } else if (epoch >= (group.failover?.epoch ?? 0)) group.failover = undefined;
}

function learnPeer(context: Context, group: Group, id: string, address: Address): Peer | undefined {
  const known = group.peers.find((peer) => peer.id === id);
  if (known !== undefined && context.isSame(known.address, address)) return known;
  if (!context.isUsable(address.host) || isOwn(context, group, address)) return known;
  // A sentinel beside a server names 127.0.0.1 in the hellos that it publishes there.
  if (known?.contact.isOpen && known.downSinceMs === 0) {
    if (known.address.port === address.port && isLoopback(address.host)) return known;
  }
  if (known !== undefined) {
    removePeer(context, group, known);
    const change = `ip ${address.host} port ${address.port} for ${id}`;
    context.report("notice", "+sentinel-address-switch", group, group.primary, change);
  }
  const replaced = group.peers.find((peer) => context.isSame(peer.address, address));
  if (replaced !== undefined) {
    context.report("notice", "+sentinel-invalid-addr", group, replaced);
    removePeer(context, group, replaced);
  }
  const peer = addPeer(context, group, id, address);
  if (peer === undefined) return undefined;
  if (known === undefined) context.report("notice", "+sentinel", group, peer);
  context.save();
  return peer;
}

/** A link to ourselves would count our opinion and our vote twice. */
function isOwn(context: Context, group: Group, address: Address): boolean {
  const own = context.ownAddress(group.primary.contact.localIp);
  if (context.isSame(address, own)) return true;
  return (
    address.host === "127.0.0.1" &&
    address.port === context.state.options.port &&
    !isLoopback(own.host)
  );
}

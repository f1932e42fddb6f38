/**
 * PING, PONG and MEET: what this node reports about other nodes, and what it learns from their reports.
 *
 * Each message contains a few random nodes (a tenth of all, at least three) and every node that we suspect. Any two
 * nodes exchange at least four messages per node timeout. So the opinions of most primaries about a failing node arrive
 * while the reports are still valid.
 */

import {
  type GossipEntry,
  MessageFlag,
  NodeFlag,
  type PingBody,
  type PingExtensions,
} from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import {
  addFailReport,
  failReportCount,
  markFailingIfAgreed,
  removeFailReport,
} from "../failover/failure.ts";
import {
  gossipClockToleranceMs,
  gossipEntriesMin,
  gossipNodesFraction,
  introducedNodesMax,
  introductionMs,
  nodesMax,
} from "../limits.ts";
import { ClusterNode, type Link, roleFlag } from "../state.ts";
import { type Address, addressInMessage, setAddress } from "./addresses.ts";
import { isBlacklisted, isGhost } from "./forgotten.ts";

export function sendPing(
  context: ClusterContext,
  link: Link,
  type: PingBody["type"],
  more: Pick<PingExtensions, "forgotten"> = {},
): void {
  if (!link.inbound && type === "ping" && link.node !== null) {
    link.node.pingSentMs = context.nowMs;
  }
  const { hostname, clientIpv4, clientIpv6, clientPort, clientTlsPort } = context.myself;
  const extensions: PingExtensions = { ...more };
  if (hostname !== "") extensions.hostname = hostname;
  // Send the client addresses and ports only if they are configured, because Redis 7.0 logs a warning for these
  // extensions.
  if (clientIpv4 !== "") extensions.clientIpv4 = clientIpv4;
  if (clientIpv6 !== "") extensions.clientIpv6 = clientIpv6;
  if (clientPort !== 0) extensions.clientPort = clientPort;
  if (clientTlsPort !== 0) extensions.clientTlsPort = clientTlsPort;
  const { voterList, durable } = context.state;
  if (voterList !== null && link.node?.stance !== undefined) extensions.voters = voterList;
  if (durable !== null) extensions.status = durable.core.status;
  if (durable?.shards.isDivided)
    extensions.otherStatuses = durable.shards.others.map(({ status }) => status);
  const gossip = pickGossip(context).map((node) => gossipEntry(context, node));
  // Send the PAUSED flag only to the replica that we have paused for. Any other replica that is waiting for the flag
  // would take over too.
  const isPausedFor = link.node !== null && link.node === context.manual.replica;
  // In durable mode, withhold the PAUSED flag until the waiting clients have received their replies. Otherwise the
  // failover would close their connections without a reply.
  const holdsReplies = durable?.willRelease(context.facts.offset) === true;
  const flags = MessageFlag.extensions | (isPausedFor && !holdsReplies ? MessageFlag.paused : 0);
  const message = context.message({ type, gossip, extensions }, flags);
  if (context.isSettled) message.isSettled = true;
  context.send(link, message);
}

/**
 * Sends a PONG without a PING, to announce changes of this node, either to all nodes or to the replicas of its shard.
 */
export function broadcastPong(
  context: ClusterContext,
  target: "all" | "shardReplicas",
  more: Pick<PingExtensions, "forgotten"> = {},
): void {
  const { myself } = context;
  context.unsettle();
  for (const node of context.state.nodes.values()) {
    if (node.link === null || node === myself || node.inHandshake) continue;
    const inShard =
      node.isReplica &&
      node.primary !== null &&
      (node.primary === myself || node.primary === myself.primary);
    if (target === "all" || inShard) sendPing(context, node.link, "pong", more);
  }
}

function gossipEntry(context: ClusterContext, node: ClusterNode): GossipEntry {
  return {
    nodeId: node.id,
    pingSentSeconds: Math.floor(context.wallMs(node.pingSentMs) / 1000),
    pongReceivedMs: context.wallMs(node.pongReceivedMs),
    ip: node.ip,
    port: node.port,
    busPort: node.busPort,
    flags: node.flags,
    plainPort: node.plainPort,
  };
}

/**
 * After a handshake, makes our gossip list all nodes for a moment, so that they learn of each other at once instead of
 * within seconds. Large clusters skip this, because it would take too many messages.
 */
export function introduceAll(context: ClusterContext): void {
  if (context.state.nodes.size > introducedNodesMax) return;
  context.announcesSoon = true;
  context.introducesUntilMs = context.nowMs + introductionMs;
}

function pickGossip(context: ClusterContext): ClusterNode[] {
  const { state, myself, prng } = context;
  const known = state.nodeList;
  if (context.nowMs < context.introducesUntilMs && known.length <= introducedNodesMax) {
    return known.filter((node) => node !== myself && isWorthGossip(node));
  }
  // Entries about ourselves or the receiver are useless.
  let candidatesLeft = known.length - 2;
  const wanted = Math.min(
    Math.max(Math.floor(known.length / gossipNodesFraction), gossipEntriesMin),
    candidatesLeft,
  );
  const picked: ClusterNode[] = [];
  const mark = ++context.gossipCount;
  for (let tries = wanted * 3; tries > 0 && candidatesLeft > 0 && picked.length < wanted; tries--) {
    const node = prng.pick(known);
    if (node === myself || node.isSuspected || node.gossipMark === mark) continue;
    candidatesLeft--;
    if (!isWorthGossip(node)) continue;
    node.gossipMark = mark;
    picked.push(node);
  }
  let suspectedLeft = state.suspectedCount;
  for (const node of known) {
    if (suspectedLeft <= 0) break;
    if (!node.isSuspected || node.inHandshake) continue;
    picked.push(node);
    suspectedLeft--;
  }
  return picked;
}

/**
 * Returns true if the node should appear in gossip. A node without an address is left out unless it is down, because
 * some peers may have missed its FAIL message.
 */
function isWorthGossip(node: ClusterNode): boolean {
  if (node.inHandshake) return false;
  if (node.isSuspected) return true;
  return (node.hasAddress || node.isFailed) && (node.link !== null || node.slotCount > 0);
}

/**
 * Applies the gossip entries of a message. `sender` is null for a MEET from an unknown node; then only entries about
 * known nodes are used.
 */
export function learnFromGossip(
  context: ClusterContext,
  entries: readonly GossipEntry[],
  sender: ClusterNode | null,
): void {
  for (const entry of entries) {
    const node = context.state.find(entry.nodeId);
    if (node === null) learnNewNode(context, entry, sender);
    else learnKnownNode(context, entry, sender, node);
  }
}

function learnKnownNode(
  context: ClusterContext,
  entry: GossipEntry,
  sender: ClusterNode | null,
  node: ClusterNode,
): void {
  const reportedDown = (entry.flags & (NodeFlag.fail | NodeFlag.pfail)) !== 0;
  const mayReport = sender !== null && (sender.isPrimary || context.electorate.hasVote(sender));
  if (mayReport && node !== context.myself) {
    if (reportedDown) {
      if (addFailReport(context, node, sender)) {
        context.log("verbose", `Node ${sender.id} reported node ${node.id} as not reachable.`);
      }
      markFailingIfAgreed(context, node);
    } else if (removeFailReport(context, node, sender)) {
      context.log("verbose", `Node ${sender.id} reported node ${node.id} is back online.`);
    }
  }
  // If no node reports this one as down, adopt the newer pong time from the gossip, which saves us a ping. In a site,
  // do not do that for a node that we have marked FAIL: lease pings keep the gossiped time fresh, so we would never
  // ping the node, and only a pong to our own ping clears FAIL.
  const needsOwnPong = node.pingSentMs !== 0 || (node.isFailed && context.site !== null);
  if (!reportedDown && !needsOwnPong && failReportCount(context, node) === 0) {
    const pongMs = entry.pongReceivedMs === 0 ? 0 : entry.pongReceivedMs - context.wallOffsetMs;
    if (pongMs <= context.nowMs + gossipClockToleranceMs && pongMs > node.pongReceivedMs) {
      node.pongReceivedMs = pongMs;
    }
  }
  // If we cannot reach the node or do not know its address, but the sender can reach it, use the address that the
  // sender reports for it.
  const lost = node.is(NodeFlag.fail | NodeFlag.pfail | NodeFlag.noAddress);
  if (node === context.myself || !lost || reportedDown) return;
  const address = gossipAddress(entry);
  if (address !== null) setAddress(context, node, address);
}

/** Returns null when the entry has no usable address. */
function gossipAddress(entry: GossipEntry): Address | null {
  if ((entry.flags & NodeFlag.noAddress) !== 0 || entry.ip === "") return null;
  return addressInMessage(entry.ip, entry);
}

/** The flags, besides the role, that we accept for a node that others introduce. */
const acceptedFlags =
  NodeFlag.pfail | NodeFlag.fail | NodeFlag.noFailover | NodeFlag.migrateTo | NodeFlag.witness;

/**
 * Adds a node that the sender knows and we do not. Only members of our cluster may introduce nodes; otherwise two
 * clusters could merge by accident.
 */
function learnNewNode(
  context: ClusterContext,
  entry: GossipEntry,
  sender: ClusterNode | null,
): void {
  const { state, nowMs } = context;
  const address = gossipAddress(entry);
  if (sender === null || address === null) return;
  if (isBlacklisted(context, entry.nodeId) || isGhost(context, entry)) return;
  if (state.nodes.size >= nodesMax) return;
  const flags = roleFlag(entry.flags) | (entry.flags & acceptedFlags);
  const node = new ClusterNode(entry.nodeId, flags, nowMs);
  Object.assign(node, address);
  state.add(node);
  if (node.is(NodeFlag.witness)) {
    context.due.save = true;
    context.due.updateHealth = true;
  }
}

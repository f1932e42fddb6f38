/**
 * How nodes join a cluster. CLUSTER MEET connects to an address, under a temporary node ID, and sends MEET. The PONG
 * contains the real ID. The node that receives a MEET trusts it and starts a handshake in the other direction. All
 * other nodes learn of the new one through gossip from members.
 * Source: Redis Cluster Specification, "Nodes handshake".
 */

import { normalIp, PORT_MAX } from "../../base/net/ip.ts";
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import type { LinkId } from "../effects.ts";
import { repeatVoteRequest } from "../failover/election.ts";
import { handshakeTimeoutMinMs, meetRepeatPeriodMs, nodesMax } from "../limits.ts";
import { ClusterNode, type Link, roleFlag } from "../state.ts";
import { type Address, senderAddress, updateAddress } from "./addresses.ts";
import { introduceAll, sendPing } from "./gossip.ts";
import { deleteNode } from "./members.ts";

/** Starts a handshake with an address, unless one is running. Returns false when the address is invalid. */
export function startHandshake(
  context: ClusterContext,
  ip: string,
  port: number,
  busPort: number,
): boolean {
  const address = normalIp(ip);
  const valid = (number: number): boolean => number > 0 && number <= PORT_MAX;
  if (address === null || !valid(port) || !valid(busPort)) return false;
  const node = addHandshakeNode(context, { ip: address, port, plainPort: 0, busPort });
  if (node !== null) node.flags |= NodeFlag.meet;
  return true;
}

function addHandshakeNode(context: ClusterContext, address: Address): ClusterNode | null {
  const { nodes } = context.state;
  if (nodes.size >= nodesMax) return null;
  for (const { inHandshake, ip, port, busPort } of nodes.values()) {
    const same = ip === address.ip && port === address.port && busPort === address.busPort;
    if (inHandshake && same) return null;
  }
  const node = new ClusterNode(context.makeNodeId(), NodeFlag.handshake, context.nowMs);
  Object.assign(node, address);
  context.state.add(node);
  return node;
}

/** Starts a handshake with an unknown node that has sent a MEET. */
export function onMeetFromUnknownNode(
  context: ClusterContext,
  link: Link,
  message: BusMessage,
): void {
  const address = senderAddress(link, message);
  if (address !== null) addHandshakeNode(context, address);
}

/** Returns true when a handshake has received no reply in time. */
export function handshakeExpired(context: ClusterContext, node: ClusterNode): boolean {
  return node.inHandshake && context.nowMs - node.createdMs > handshakeTimeoutMs(context);
}

function handshakeTimeoutMs({ options }: ClusterContext): number {
  return Math.max(options.nodeTimeoutMs, handshakeTimeoutMinMs);
}

/**
 * Sends another MEET to a node that has completed our handshake but is not connected to us. Its own handshake may have
 * expired, and then it ignores our pings. MEET is repeated until the node has shown that it knows us. After that it is
 * not: a node that was forgotten must not come back by itself. (In Redis, one side may know the other for ever without
 * being known.)
 */
export function repeatMeet(context: ClusterContext, node: ClusterNode): void {
  const { nowMs } = context;
  const { link, inboundLink, introducedMs } = node;
  if (introducedMs === 0 || inboundLink !== null || link?.open !== true) return;
  // Send no MEET while our ping is unanswered. A different node may be at this address now, for example after CLUSTER
  // RESET HARD.
  if (node.pingSentMs !== 0) return;
  if (nowMs - introducedMs < meetRepeatPeriodMs) return;
  node.introducedMs = nowMs;
  context.log("verbose", `Node ${node.id} is not connected to us, sending it another MEET`);
  sendPing(context, link, "meet");
}

/**
 * Notes that the sender knows us. During its handshake a node sends a single PING over the link that it has opened, so
 * any further message there comes from a node that has completed it.
 */
export function noteKnownBySender(link: Link, sender: ClusterNode): void {
  if (!link.inbound || sender.introducedMs === 0) return;
  if (link.hasGreeted) sender.introducedMs = 0;
  link.hasGreeted = true;
}

/**
 * Sends the first message over a new link at once: a PING, or the MEET of CLUSTER MEET. If a ping was unanswered when
 * the old link broke, its time is kept, so that a link that breaks repeatedly does not hide a failure.
 */
export function onLinkOpened(
  context: ClusterContext,
  linkId: LinkId,
  localIp: string,
  remoteIp: string,
): void {
  const link = context.state.links.get(linkId);
  const node = link?.node ?? null;
  if (link === undefined || link.inbound || node === null) return;
  link.open = true;
  link.localIp = localIp;
  link.remoteIp = remoteIp;
  const oldPingSentMs = node.pingSentMs;
  sendPing(context, link, node.is(NodeFlag.meet) ? "meet" : "ping");
  if (oldPingSentMs !== 0) node.pingSentMs = oldPingSentMs;
  node.flags &= ~NodeFlag.meet;
  repeatVoteRequest(context, node, link);
  context.log("debug", `Connecting with Node ${node.id} at ${node.ip}:${node.busPort}`);
}

/**
 * Handles the first message over a link that we opened to a node in handshake: it contains the node's real ID. Returns
 * false when that ID was already known. The temporary node and its link are then deleted.
 */
export function completeHandshake(
  context: ClusterContext,
  link: Link,
  node: ClusterNode,
  sender: ClusterNode | null,
  message: BusMessage,
): boolean {
  context.due.save = true;
  if (sender !== null) {
    context.log(
      "verbose",
      `Handshake: we already know node ${sender.id}, updating the address if needed.`,
    );
    if (sender !== context.myself) updateAddress(context, sender, link, message);
    deleteNode(context, node);
    return false;
  }
  context.log("debug", `Renaming node ${node.id} into ${message.sender}`);
  context.state.rename(node, message.sender);
  context.log("debug", `Handshake with node ${node.id} completed.`);
  node.flags &= ~NodeFlag.handshake;
  node.flags |= roleFlag(message.flags);
  node.introducedMs = context.nowMs;
  // The node counts as reachable from now on, even if it gets a slot before its next message.
  node.dataReceivedMs = context.nowMs;
  introduceAll(context);
  return true;
}

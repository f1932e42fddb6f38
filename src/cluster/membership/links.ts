/**
 * Opens, closes and tracks the bus links of the cluster core. Each pair of nodes has two connections. A node sends on
 * the one that it opened, except that replies (a PONG, a vote) go back on the connection that carried the request.
 */
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import type { LinkId } from "../effects.ts";
import {
  nameLookupPeriodMs,
  nameLookupTimeoutMs,
  unknownLinkAgeMaxMs,
  unknownLinksMax,
} from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";

/**
 * Returns true when we should try to connect to a node by its hostname. It does not respond, so it may have moved. If
 * all machines restart with new addresses, as in Kubernetes, no other node knows its new address either, but its
 * hostname leads to it.
 */
function shouldLookUpHostname({ nowMs }: ClusterContext, node: ClusterNode): boolean {
  const lost = node.is(NodeFlag.pfail | NodeFlag.fail | NodeFlag.noAddress);
  return lost && node.hostname !== "" && nowMs - node.lookedUpMs >= nameLookupPeriodMs;
}

/** Returns true when a link by hostname has not connected in time. The node's address is tried next. */
export function lookupExpired({ nowMs }: ClusterContext, link: Link): boolean {
  return link.byName && !link.open && nowMs - link.createdMs >= nameLookupTimeoutMs;
}

export function openLink(context: ClusterContext, node: ClusterNode): void {
  const byName = shouldLookUpHostname(context, node);
  if (byName) node.lookedUpMs = context.nowMs;
  else if (!node.hasAddress) return;
  const link: Link = {
    id: context.newLinkId(),
    inbound: false,
    createdMs: context.nowMs,
    byName,
    node,
    hasGreeted: false,
    open: false,
    agreedMs: 0,
    localIp: "",
    remoteIp: node.ip,
  };
  node.link = link;
  context.state.links.set(link.id, link);
  const host = byName ? node.hostname : node.ip;
  // If the node's bus port was cleared along with its address, try our own. Nodes with hostnames usually all use the
  // same port.
  const busPort = node.busPort || context.myself.busPort;
  context.addOutgoingEffect({ kind: "openLink", linkId: link.id, nodeId: node.id, host, busPort });
}

export function closeLink(context: ClusterContext, link: Link): void {
  detachLink(context, link);
  context.addOutgoingEffect({ kind: "closeLink", linkId: link.id });
}

function detachLink(context: ClusterContext, link: Link): void {
  context.state.links.delete(link.id);
  if (link.node?.link === link) link.node.link = null;
  if (link.node?.inboundLink === link) link.node.inboundLink = null;
  link.node = null;
}

export function onInboundOpened(
  context: ClusterContext,
  linkId: LinkId,
  localIp: string,
  remoteIp: string,
): void {
  context.state.links.set(linkId, {
    id: linkId,
    inbound: true,
    createdMs: context.nowMs,
    byName: false,
    node: null,
    hasGreeted: false,
    open: true,
    agreedMs: 0,
    localIp,
    remoteIp,
  });
  const unknown = unknownLinks(context);
  const [oldest] = unknown;
  if (unknown.length > unknownLinksMax && oldest !== undefined) closeLink(context, oldest);
}

/**
 * Closes inbound links that still belong to no known node after `unknownLinkAgeMaxMs`, so that strangers cannot hold
 * connections to the bus port open.
 */
export function closeOldUnknownLinks(context: ClusterContext): void {
  for (const link of unknownLinks(context)) {
    if (context.nowMs - link.createdMs > unknownLinkAgeMaxMs) closeLink(context, link);
  }
}

/** Returns the inbound links that belong to no known node, the oldest first. */
function unknownLinks({ state }: ClusterContext): Link[] {
  return [...state.links.values()].filter(({ inbound, node }) => inbound && node === null);
}

export function onLinkClosed(context: ClusterContext, linkId: LinkId, reason: string): void {
  const link = context.state.links.get(linkId);
  if (link === undefined) return;
  const { node } = link;
  if (!link.inbound && !link.open && node !== null) {
    const address = `${node.ip}:${node.busPort}`;
    context.log("verbose", `Connection with Node ${node.id} at ${address} failed: ${reason}`);
    // Count the failed connection as an unanswered ping. Otherwise a node that refuses connections would never be
    // suspected.
    if (node.pingSentMs === 0) node.pingSentMs = context.nowMs;
  }
  detachLink(context, link);
}

export function onSendBufferExceeded(context: ClusterContext, linkId: LinkId, bytes: number): void {
  const link = context.state.links.get(linkId);
  if (link === undefined) return;
  const direction = link.inbound ? "from" : "to";
  context.log(
    "warning",
    `Freeing cluster link(${direction} node ${link.node?.id ?? ""}, used memory: ${bytes}) ` +
      "due to exceeding send buffer memory limit.",
  );
  context.stats.sendBuffersExceeded++;
  closeLink(context, link);
}

/**
 * Returns the sender of a message, or null if it is unknown. If the link belongs to a known node, that node is the
 * sender; on an outbound link, the caller has checked its ID. Otherwise the node is found by the ID in the header, and
 * an inbound link is then bound to it.
 */
export function senderOf(
  context: ClusterContext,
  link: Link,
  message: BusMessage,
): ClusterNode | null {
  if (link.node !== null && !link.node.inHandshake) return link.node;
  const sender = context.state.find(message.sender);
  if (sender !== null && link.node === null) {
    const old = sender.inboundLink;
    if (old !== null) {
      context.log(
        "debug",
        `Replacing inbound link ${old.id} from node ${sender.id} with ${link.id}`,
      );
      closeLink(context, old);
    }
    sender.inboundLink = link;
    link.node = sender;
  }
  return sender;
}

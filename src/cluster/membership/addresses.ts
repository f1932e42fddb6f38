/**
 * Addresses of nodes: what a node announces, what other nodes report about it, and what changes when a node has moved.
 */

import { PORT_MAX } from "../../base/net/ip.ts";
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { busPortIncrement } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";
import { closeLink } from "./links.ts";

export type Address = Pick<ClusterNode, "ip" | "port" | "plainPort" | "busPort">;

/**
 * Returns the address that a message contains. Versions before 4.0 send no bus port; the usual one is used then.
 * Returns null when the bus port would be invalid: such a node cannot be reached, and nodes.conf could not store it.
 */
export function addressInMessage(ip: string, announced: Omit<Address, "ip">): Address | null {
  const { port, plainPort } = announced;
  if (port === 0 && announced.busPort === 0) return null;
  const busPort = announced.busPort || port + busPortIncrement;
  return busPort > PORT_MAX ? null : { ip, port, plainPort, busPort };
}

/** Returns the address that the sender of a message announces, or else the remote address of its connection. */
export function senderAddress(link: Link, message: BusMessage): Address | null {
  return addressInMessage(message.myIp || link.remoteIp, message);
}

/** Updates a node's address and closes the link to the old one. Returns false when the address has not changed. */
export function setAddress(context: ClusterContext, node: ClusterNode, address: Address): boolean {
  const hasMoved = node.ip !== address.ip || node.busPort !== address.busPort;
  if (!hasMoved && node.port === address.port && node.plainPort === address.plainPort) return false;
  Object.assign(node, address);
  node.flags &= ~NodeFlag.noAddress;
  if (hasMoved && node.link !== null) closeLink(context, node.link);
  context.log("warning", `Address updated for node ${node.id}, now ${node.ip}:${node.port}`);
  context.due.save = true;
  context.due.updateHealth = true;
  return true;
}

/**
 * Handles a message from a different node than the one we expected at this address. The expected node's address is
 * unknown from now on.
 */
export function onUnexpectedNode(context: ClusterContext, link: Link, node: ClusterNode): void {
  if (link.byName) {
    closeLink(context, link);
    return;
  }
  const ageMs = context.nowMs - node.createdMs;
  context.log(
    "debug",
    `PONG contains mismatching sender ID. About node ${node.id} added ${ageMs} ms ago, ` +
      `having flags ${node.flags}`,
  );
  node.flags |= NodeFlag.noAddress;
  Object.assign(node, { ip: "", port: 0, plainPort: 0, busPort: 0 } satisfies Address);
  closeLink(context, link);
  // The node cannot be pinged. If no message arrives from it within the node timeout, it counts as failed: its machine
  // may have come back without its files, as a new node, while its replicas have the data. (Redis never suspects a node
  // without an address.)
  if (node.pingSentMs === 0) node.pingSentMs = context.nowMs;
  context.due.save = true;
}

/** Updates the address of a peer that announces another one or connects from another one. */
export function updateAddress(
  context: ClusterContext,
  node: ClusterNode,
  link: Link,
  message: BusMessage,
): void {
  // A link that we opened to the node's known IP address cannot reveal a new address.
  if (link === node.link && !link.byName) return;
  const address = senderAddress(link, message);
  if (address !== null) setAddress(context, node, address);
}

/**
 * Learns our own IP address from the local end of a link. A MEET is always trusted, because it was sent to an address
 * that works. A PING is used only while we know no address, or if it comes from a member and no node connects to our
 * known address any more, which means that this node has moved.
 */
export function learnOwnAddress(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode | null,
  isMeet: boolean,
): void {
  const { myself, options, state } = context;
  if (options.announceIp !== "" || link.localIp === "" || link.localIp === myself.ip) return;
  if (!isMeet && myself.ip !== "") {
    const usesKnown = ({ inbound, localIp }: Link): boolean => inbound && localIp === myself.ip;
    if (sender === null || [...state.links.values()].some(usesKnown)) return;
  }
  myself.ip = link.localIp;
  context.log("warning", `IP address for this node updated to ${myself.ip}`);
  context.due.save = true;
}

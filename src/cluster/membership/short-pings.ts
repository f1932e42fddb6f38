/**
 * Short pings between settled nodes (`settled.ts`). A full ping repeats the sender's whole configuration in more than
 * 2 KB. A short one says: "I am alive, this is my offset, and nothing else has changed since our last full ping on this
 * link."
 *
 * 1. A settled node says so in its full pings and pongs. Both ends of a link agree on short pings when a full ping and
 *    its pong both say so. Redis and Valkey never do, so they get only full messages.
 * 2. When a node stops being settled, all its agreements end.
 * 3. A node without an agreement answers a short ping with "retry", never with a pong. The sender may be a primary that
 *    has been replaced. Only its full ping shows the outdated claim, which is then corrected. A pong would just renew
 *    its lease.
 * 4. A short pong counts only while the agreement lasts, because only a full pong clears a suspicion.
 * 5. The sender renews an agreement by a full ping after `fullPingPeriodMs`, so gossip never stops completely.
 */
import { assert } from "../../base/assert.ts";
import { type BusMessage, MessageType } from "../bus/message.ts";
import type { ShortPing } from "../bus/short-ping.ts";
import type { ClusterContext } from "../context.ts";
import type { LinkId } from "../effects.ts";
import { noteOffset } from "../failover/lag.ts";
import { reviewLag } from "../failover/saved-lag.ts";
import { fullPingPeriodMs } from "../limits.ts";
import type { ClusterNode, Link } from "../state.ts";
import { sendPing } from "./gossip.ts";
import { notePong } from "./settled.ts";

export function hasAgreement({ isSettled, unsettledMs }: ClusterContext, link: Link): boolean {
  return isSettled && link.agreedMs > unsettledMs;
}

/**
 * Records whether both ends of the link are settled, and so agree to use short pings. Called for each full ping and
 * pong from a known node.
 */
export function noteAgreement(context: ClusterContext, link: Link, message: BusMessage): void {
  link.agreedMs = context.isSettled && message.isSettled === true ? context.nowMs : 0;
}

/** Sends a ping whose only purpose is to find out whether the node is alive. */
export function probe(context: ClusterContext, node: ClusterNode, link: Link): void {
  if (hasAgreement(context, link) && context.nowMs - link.agreedMs < fullPingPeriodMs) {
    node.pingSentMs = context.nowMs;
    send(context, link, "ping");
  } else sendPing(context, link, "ping");
}

/** Updates the saved records of lag after a ping or pong, and asks replicas for their offsets where necessary. */
export function watchLag(context: ClusterContext, sender: ClusterNode): void {
  for (const replica of reviewLag(context, sender)) {
    if (replica.link?.open === true) probe(context, replica, replica.link);
  }
}

export function onShortPing(
  context: ClusterContext,
  linkId: LinkId,
  { type, offset }: ShortPing,
): void {
  const link = context.state.links.get(linkId);
  if (link?.node == null || link.inbound !== (type === "ping")) return;
  const { node } = link;
  const counted = link.inbound ? "ping" : "pong";
  context.stats.received[counted]++;
  if (MessageType[counted] === context.droppedType) return;
  if (type === "retry" || !hasAgreement(context, link)) {
    fallBack(context, node, link);
    return;
  }
  node.dataReceivedMs = context.nowMs;
  node.replicationOffset = offset;
  if (node.isReplica) node.offsetAsReplica = offset;
  noteOffset(context, node, offset, true);
  watchLag(context, node);
  if (type === "pong") {
    notePong(context, node);
    return;
  }
  // The peer's ping proves that it is alive, so count it as a pong and save a ping of our own. Pong times from gossip
  // are used in the same way.
  if (node.pingSentMs === 0) node.pongReceivedMs = context.nowMs;
  send(context, link, "pong");
}

/**
 * Falls back from a short ping to a full one. Our ping still counts as unanswered meanwhile, with its original send
 * time.
 */
function fallBack(context: ClusterContext, node: ClusterNode, link: Link): void {
  link.agreedMs = 0;
  const { pingSentMs } = node;
  if (link.inbound) send(context, link, "retry");
  else if (pingSentMs !== 0) {
    sendPing(context, link, "ping");
    node.pingSentMs = pingSentMs;
  }
}

function send(context: ClusterContext, link: Link, type: ShortPing["type"]): void {
  assert(type === "retry" || context.isSettled, "only a settled node omits its header");
  context.stats.sent[link.inbound ? "pong" : "ping"]++;
  const ping = { type, offset: context.facts.offset };
  context.addOutgoingEffect({ kind: "sendShortPing", linkId: link.id, ping });
}

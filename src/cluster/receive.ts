/**
 * Handles the messages of the bus. The decoder has already checked their format; the handlers check whether their
 * contents make sense.
 */

import { unreachable } from "../base/assert.ts";
import { equal } from "../base/bytes/bytes.ts";
import {
  type BusMessage,
  frameCount,
  isPublish,
  MessageFlag,
  MessageType,
  NodeFlag,
  type PingBody,
  type PingExtensions,
} from "./bus/message.ts";
import type { ClusterContext } from "./context.ts";
import { noteStranger } from "./durable/mode.ts";
import { hasWonTerm } from "./durable/status.ts";
import type { LinkId } from "./effects.ts";
import { onVoteRequest } from "./failover/ballot.ts";
import { onVote, repeatVoteRequest } from "./failover/election.ts";
import {
  clearFailure,
  declareFailed,
  onFail,
  onNodeReachable,
  onServing,
} from "./failover/failure.ts";
import { tellIfRevoked } from "./failover/granted-lease.ts";
import { noteOffset } from "./failover/lag.ts";
import { noteList, noteStance, reviseList } from "./failover/listing.ts";
import { notePausedOffset, onManualFailoverStart } from "./failover/manual-failover.ts";
import { tellIfLeftBehind } from "./failover/own-file.ts";
import { remindOfLaterFile } from "./file/old-file.ts";
import { learnOwnAddress, onUnexpectedNode, updateAddress } from "./membership/addresses.ts";
import { forgottenAmong } from "./membership/forgotten.ts";
import { learnFromGossip, sendPing } from "./membership/gossip.ts";
import {
  completeHandshake,
  noteKnownBySender,
  onMeetFromUnknownNode,
} from "./membership/handshake.ts";
import { senderOf } from "./membership/links.ts";
import { onForgotten } from "./membership/members.ts";
import { setNodeAsPrimary, setNodeAsReplica } from "./membership/roles.ts";
import { notePong } from "./membership/settled.ts";
import { noteAgreement, watchLag } from "./membership/short-pings.ts";
import { adoptClaim, correctStaleClaim, noteHigherEpoch, onUpdate } from "./slots/claims.ts";
import { resolveEpochCollision } from "./slots/epochs.ts";
import type { ClusterNode, Link } from "./state.ts";

export function onMessage(context: ClusterContext, linkId: LinkId, message: BusMessage): void {
  const link = context.state.links.get(linkId);
  if (link === undefined) return;
  const { body } = message;
  context.stats.received[body.type] += frameCount(body);
  if (MessageType[body.type] === context.droppedType) return;
  const target = link.inbound ? null : link.node;
  // This applies to every type of message, because a new node at an old address may send an UPDATE before its pong.
  if (target !== null && !target.inHandshake && target.id !== message.sender) {
    onUnexpectedNode(context, link, target);
    return;
  }
  const sender = senderOf(context, link, message);
  if (sender !== null) {
    noteKnownBySender(link, sender);
    noteHeader(context, sender, message);
    tellIfLeftBehind(context, link, sender, message);
  }
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      onPing(context, link, sender, message, body);
      return;
    case "fail":
      onFail(context, sender, message.sender, body.nodeId);
      return;
    case "publish":
    case "publishShard":
      if (sender !== null) context.addLocalEffect({ kind: "deliverPublish", body });
      return;
    case "failoverAuthRequest":
      if (sender !== null) onVoteRequest(context, sender, message, link);
      return;
    case "failoverAuthAck":
      if (sender !== null) onVote(context, sender, message);
      return;
    case "mfStart":
      if (sender === null) return;
      // Take the sender's role from this header, because a replica that has just joined may not have announced it in a
      // PING yet.
      if (sender.slotCount === 0 && message.primaryId === context.myself.id) {
        setNodeAsReplica(context, sender, context.myself);
      }
      onManualFailoverStart(context, sender, link);
      return;
    case "update":
      if (sender !== null) onUpdate(context, body);
      return;
    case "module":
      if (sender === null) return;
      context.addLocalEffect({
        kind: "deliverModule",
        senderId: sender.id,
        moduleId: body.moduleId,
        type: body.moduleType,
        payload: body.payload,
      });
      return;
    default:
      unreachable(body);
  }
}

/** Stores what the header of every member's message contains: its epochs and its offset, and that it is alive. */
function noteHeader(context: ClusterContext, sender: ClusterNode, message: BusMessage): void {
  const { state, myself } = context;
  // A settled replica may be lazy, and handle a published message a second after its arrival. Taking that as a sign of
  // life would delay a failover, and its old offset would displace the sample of the next ping.
  const isTimely = !(isPublish(message.body) && myself.isReplica && context.isSettled);
  if (isTimely) sender.dataReceivedMs = context.nowMs;
  if (sender.inHandshake || sender === myself) return;
  state.forgotten.delete(sender.id);
  state.currentEpoch = Math.max(state.currentEpoch, message.currentEpoch);
  // Record the config epoch only for primaries. A replica sends its primary's epoch, and if it is elected, it may claim
  // slots with a lower epoch of its own.
  if (message.primaryId === "" && message.configEpoch > sender.configEpoch)
    noteHigherEpoch(context, sender, message);
  sender.replicationOffset = message.replicationOffset;
  sender.reportsOk = message.state === "ok";
  if (sender.reportsOk) onServing(context, sender);
  sender.historyTag = message.historyTag;
  if (message.primaryId !== "") sender.offsetAsReplica = message.replicationOffset;
  if (isTimely) noteOffset(context, sender, message.replicationOffset, message.state === "ok");
  noteStance(context, sender, message);
  notePausedOffset(context, sender, message);
}

function onPing(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode | null,
  message: BusMessage,
  body: PingBody,
): void {
  if (body.type !== "pong") {
    learnOwnAddress(context, link, sender, body.type === "meet");
    if (sender === null && body.type === "meet") {
      onMeetFromUnknownNode(context, link, message);
      learnFromGossip(context, body.gossip, null);
    }
    if (sender !== null) tellIfRevoked(context, link, sender);
    // Report forgotten nodes only to peers that send extensions themselves. Redis 7.0 usually does not, and would log a
    // warning about this extension.
    const mayTell = sender !== null && (message.messageFlags & MessageFlag.extensions) !== 0;
    sendPing(context, link, "pong", mayTell ? forgottenAmong(context, body.gossip) : {});
    // A voter that connects during our election may have ignored the request, because it did not know us yet.
    if (sender !== null && link.createdMs >= context.election.startMs) {
      repeatVoteRequest(context, sender, link);
    }
  }
  const target = link.inbound ? null : link.node;
  if (target?.inHandshake === true) {
    if (!completeHandshake(context, link, target, sender, message)) return;
  }
  if (target !== null && body.type === "pong") notePong(context, target);
  if (sender === null) noteStranger(context, body.extensions.status);
  if (sender === null || sender === context.myself) {
    if (target !== null && body.type === "pong") onNodeReachable(context, target);
    return;
  }
  noteAgreement(context, link, message);
  noteOwnFlags(context, sender, message.flags);
  const showsAddress = body.type === "ping" || link.byName;
  if (showsAddress && !sender.inHandshake) updateAddress(context, sender, link, message);
  if (target !== null && body.type === "pong") onNodeReachable(context, target);
  noteStatus(context, link, sender, body.extensions);
  if (remindOfLaterFile(context, link, sender, message)) return;
  noteRole(context, sender, message);
  noteSlots(context, link, sender, message);
  noteList(context, sender, body.extensions.voters ?? null, message);
  reviseList(context);
  watchLag(context, sender);
  learnFromGossip(context, body.gossip, sender);
  noteNames(context, sender, body.extensions);
  // A peer that has just started reports no node as down, so its earlier gossip may have made us add a forgotten node
  // again. Forget that node once more when it is reported as down.
  const { forgotten: returned = [] } = forgottenAmong(context, body.gossip);
  for (const { nodeId, seconds } of [...returned, ...(body.extensions.forgotten ?? [])]) {
    onForgotten(context, nodeId, seconds);
  }
}

/**
 * Records the sender's durable-mode status. If our primary sends none, we declare it failed, because it would confirm
 * writes without a majority. That happens if it runs from an old image, or was promoted by force.
 */
function noteStatus(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode,
  { status, otherStatuses = [] }: PingExtensions,
): void {
  const { state, myself } = context;
  const { durable } = state;
  sender.lacksStatus = status === undefined;
  if (durable === null) return;
  if (status !== undefined) {
    // A majority has just elected our failed primary again. If the flag stayed, a replica would depose it as soon as it
    // had received the data that it needs to be elected.
    const isElected = hasWonTerm(durable.shards.statusOf(sender.id), status);
    if (isElected && sender === myself.primary && sender.isFailed)
      clearFailure(context, sender, "it leads a new term");
    durable.shards.notePeer(sender.id, status, otherStatuses);
    sender.statusMs = context.nowMs;
    return;
  }
  // On a link that is older than the sender's last status, this may be a late message from before the mode was turned
  // on. A primary leaves the mode only after its replicas, or with a restart, which creates new links.
  if (link.createdMs <= sender.statusMs) return;
  durable.shards.forgetPeer(sender.id);
  if (sender !== myself.primary || durable.core.memberIds.length === 0) return;
  // Until our box has confirmed the mode, it may be this node that has missed a switch.
  if (sender.slotCount === 0 || (context.site !== null && durable.plan === undefined)) return;
  if (!sender.isFailed)
    context.log(
      "warning",
      "This node's master is not running in durable mode, so it is marked as failed. " +
        "Run it with 'cluster-durable yes'.",
    );
  // Repeat the FAIL message every time, because each one makes the primary refuse writes for a while.
  declareFailed(context, sender);
}

function noteRole(context: ClusterContext, sender: ClusterNode, message: BusMessage): void {
  const { primaryId, configEpoch, slots } = message;
  if (primaryId === "") {
    // Clear the FAIL flag of a replica that has taken over. Otherwise it would be replaced at once as a failed primary,
    // and the same could happen to each successor.
    if (sender.isReplica && sender.isFailed) clearFailure(context, sender, "it has taken over");
    setNodeAsPrimary(context, sender);
    return;
  }
  // We may hear from a demoted primary before we hear from its successor. Its header carries the successor's slots and
  // epoch, so apply them now rather than leave the slots unassigned.
  if (sender.slotCount > 0 && configEpoch > sender.configEpoch && primaryId !== context.myself.id) {
    onUpdate(context, { type: "update", nodeId: primaryId, configEpoch, slots });
  }
  setNodeAsReplica(context, sender, context.state.find(primaryId));
}

/** Applies the claimed slots. This must come after the role, because only a primary's claim counts. */
function noteSlots(
  context: ClusterContext,
  link: Link,
  sender: ClusterNode,
  message: BusMessage,
): void {
  sender.shownSlots = message.slots;
  const shardPrimary = sender.isPrimary ? sender : sender.primary;
  if (shardPrimary !== null && !equal(shardPrimary.slots, message.slots)) {
    if (sender.isPrimary)
      adoptClaim(context, sender, message.configEpoch, message.slots, message.replicationOffset);
    correctStaleClaim(context, sender, message, link);
  } else if (sender.isPrimary && context.state.hasUnclaimedSlots) {
    // The sender may have taken a slot back, or its previous message was older than the one before.
    context.state.noteClaimed(sender, message.slots);
  }
  if (message.configEpoch === context.myself.configEpoch) resolveEpochCollision(context, sender);
}

/** Stores the hostname, client addresses and client ports that the sender announces, and clears those that it omits. */
function noteNames(
  context: ClusterContext,
  sender: ClusterNode,
  {
    hostname = "",
    clientIpv4 = "",
    clientIpv6 = "",
    clientPort = 0,
    clientTlsPort = 0,
  }: PingExtensions,
): void {
  sender.clientIpv4 = clientIpv4;
  sender.clientIpv6 = clientIpv6;
  sender.clientPort = clientPort;
  sender.clientTlsPort = clientTlsPort;
  if (sender.hostname === hostname) return;
  sender.hostname = hostname;
  context.due.save = true;
}

/** Flags for which a node's own messages are authoritative, rather than gossip, because elections depend on them. */
const ownFlags = NodeFlag.noFailover | NodeFlag.witness;

function noteOwnFlags(context: ClusterContext, sender: ClusterNode, flags: number): void {
  if (((sender.flags ^ flags) & NodeFlag.witness) !== 0) {
    // nodes.conf names the witnesses, so that a restarted node knows how many votes make a majority.
    context.due.save = true;
    context.due.updateHealth = true;
  }
  sender.flags = (sender.flags & ~ownFlags) | (flags & ownFlags);
}

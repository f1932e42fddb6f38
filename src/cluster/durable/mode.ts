/**
 * Connects `DurableCore` to the cluster core. It passes on the nodes' roles, steers elections towards a node that can
 * become the leader, and decides how long clients wait. A bug here can block writes, but cannot lose any.
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { isMajority, majorityOf } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { chooseElectorate } from "../electorate/choose.ts";
import { awaitsReplicas, isHandingOver } from "../failover/hand-over.ts";
import {
  durableBytesPerMs,
  durableLagMsMax,
  newcomerLagMsMax,
  replicaWaitMsMax,
  tickMs,
  writableDelayMs,
} from "../limits.ts";
import { broadcastPong } from "../membership/gossip.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { View } from "./core.ts";
import { slotsIn } from "./holding.ts";
import { areAllAssigned, chooseHome, isAwaitingSlots, isDown, primaryOf } from "./homes.ts";
import { advanceMove, followLists } from "./listed-slots.ts";
import { usualPlan } from "./members.ts";
import { hasMoreData } from "./rules.ts";
import type { Durable, Service } from "./state.ts";
import { canLead, type Status, statusText } from "./status.ts";

/** Steps the durable cores and applies the results to the cluster. Called at the end of each event. */
export function keepDurable(context: ClusterContext, durable: Durable): void {
  const { shards } = durable;
  const saved = shards.all.map(({ hardState }) => hardState);
  const home = durable.core;
  const { hardState, stream, isLeader, commitOffset } = home;
  const voterIds = shards.serving(context.state)?.voterIds;
  for (const id of shards.peerIds) if (context.state.find(id) === null) shards.forgetPeer(id);
  for (const each of shards.all) each.adoptList();
  const shard = context.site === null ? home.shard : chooseHome(context, durable);
  if (shard !== home.shard) durable.moveTo(shard);
  const { core } = durable;
  const view = stepShards(context, durable);
  if (shards.isDivided)
    followLists(context, durable, isLeader && core.isLeader && commitOffset >= 0);
  if (core !== home || shards.all.some((each, at) => each.hardState !== saved[at]))
    context.due.save = context.due.durable = true;
  const hasOtherMembers = String(core.memberIds) !== String(hardState.members.ids);
  if (hasOtherMembers && core.memberIds.length > 0)
    context.log(
      "notice",
      `Durable writes need ${majorityOf(core.memberIds.length)} of these nodes: ${core.memberIds}.`,
    );
  if (hasOtherMembers || String(shards.serving(context.state)?.voterIds) !== String(voterIds)) {
    chooseElectorate(context);
    context.due.updateHealth = true;
  }
  if (core.isLeader && !isLeader) {
    durable.ledSinceMs = context.nowMs;
    context.log(
      "notice",
      `Leading term ${core.hardState.term}: this node was elected to confirm the shard's durable writes.`,
    );
  }
  if (context.nowMs - durable.sample.atMs >= newcomerLagMsMax / 2)
    durable.sample = { offset: core.commitOffset, atMs: context.nowMs };
  durable.isNew &&= core.stream === null;
  const stepsAside = view.isPrimary && !view.isVacant && shouldStepAside(context, durable);
  if (stepsAside && !durable.stepsAside)
    context.log(
      "warning",
      "A replica has data that this master lacks or is still loading. Waiting for a replica to take over.",
    );
  const service = serviceOf(context, durable);
  const awaitsSlots = isAwaitingSlots(context.state, durable);
  const isChanged =
    service !== durable.service ||
    stepsAside !== durable.stepsAside ||
    awaitsSlots !== durable.awaitsSlots;
  durable.awaitsSlots = awaitsSlots;
  durable.stepsAside = stepsAside;
  durable.service = service;
  if (isChanged) context.due.updateHealth = true;
  const hasMoved = core.stream !== stream || core.commitOffset !== commitOffset;
  if (isChanged || hasMoved || core.hardState !== hardState)
    context.addLocalEffect({ kind: "durableChanged" });
  announce(context, durable);
}

/** Returns the view with which the home was stepped. */
function stepShards(context: ClusterContext, durable: Durable): View {
  const { core, shards, readLease, plan } = durable;
  readLease.update(context, plan);
  const view = { ...viewOf(context, durable), isBound: readLease.isBound(context) };
  for (const other of shards.others) {
    const primaryId = primaryOf(context, durable, other)?.id ?? "";
    const role = { isPrimary: false, primaryId, wantsToLeave: true };
    other.step({ ...view, ...role, lastMarker: undefined, isLoading: false, isBound: false });
  }
  // Terms of different shards can be equal, so a replica must know that its primary is of the same shard.
  const { primary } = context.myself;
  if (primary !== null && shards.homeOf(primary) !== core) core.stream = null;
  core.step(view);
  while (shards.isDivided && advanceMove(context, durable)) core.step(view);
  readLease.update(context, plan);
  return view;
}

function viewOf(context: ClusterContext, durable: Durable): View {
  const { state, myself, facts, health, site, nowMs } = context;
  const { core, shards, isNew, leavesUntilMs, sample } = durable;
  const primary = site === null ? onlyOwner(state) : primaryOf(context, durable, core);
  // In a site, a witness or an unused node may be a voter. It supports the primary that it knows the shard to have.
  const isBystander =
    site !== null && myself.isPrimary && myself.slotCount === 0 && primary !== myself;
  const uptimeMs = nowMs - (health.firstCheckMs || nowMs);
  const stalledMs = Math.min(durable.waitedMs, nowMs - durable.ledSinceMs);
  const isVacant = primary === myself && myself.slotCount === 0 && shards.isVacant(state, core);
  const hasSome = site !== null && core.memberIds.length === 0 && myself.slotCount < SLOT_COUNT;
  return {
    isPrimary: primary === myself && (isVacant || !isInDoubt(context, durable, uptimeMs)),
    firstHolding: hasSome ? { slots: slotsIn(myself.slots) } : undefined,
    isVacant,
    primaryId: (isBystander ? primary : myself.primary)?.id ?? "",
    offset: facts.fileOffset ?? facts.offset,
    lastMarker: facts.lastMarker,
    isLoading: facts.loading || core.position === null,
    wantsToLeave: isBystander || nowMs < leavesUntilMs,
    isPatient: isNew && uptimeMs < replicaWaitMsMax,
    plan: durable.plan ?? usualPlan,
    isStalled: stalledMs > durableLagMsMax + transferMsOf(durable),
    needsSuccessor: durable.hasBadDisk || context.manual.endMs !== 0,
    recentOffset: nowMs - sample.atMs <= newcomerLagMsMax ? sample.offset : core.commitOffset,
    isDown: (id) => isDown(context, state.find(id)),
  };
}

/** A durable cluster by hand has one shard. */
function onlyOwner({ nodeList }: ClusterState): ClusterNode | undefined {
  const owners = nodeList.filter((node) => node.slotCount > 0);
  return owners.length === 1 ? owners[0] : undefined;
}

/** Returns true while a primary must not campaign, because it may be about to learn of a better copy. */
function isInDoubt(context: ClusterContext, durable: Durable, uptimeMs: number): boolean {
  const { myself, options, site, nowMs } = context;
  const { core, stranger } = durable;
  // Until a member list exists, a restarted primary uses `hand-over.ts` to find out whether a replica has more data.
  // In a site, the first list also needs the box's plan, and the owners of all slots, which give the shard its number.
  if (core.memberIds.length === 0) {
    const lacksPlan =
      site !== null && (durable.plan === undefined || !areAllAssigned(context.state));
    return lacksPlan || awaitsReplicas(context) || isHandingOver(context);
  }
  if (!durable.isNew || core.acceptsLoss) return false;
  // The whole folder may be an old copy, from before the other boxes joined. Their nodes then call us within moments,
  // and the boxes introduce them. The only voter waits for such calls, because it would otherwise elect itself.
  const isCalled = stranger !== undefined && nowMs - stranger.heardMs < options.nodeTimeoutMs;
  if (isCalled && hasMoreData(stranger.status, core.status)) return true;
  const hasHeard = myself.replicas.some(({ id }) => core.peers.has(id));
  return String(core.voterIds) === myself.id && !hasHeard && uptimeMs < writableDelayMs;
}

/** Remembers the status of a node that we do not know. In a site, the bus admits only the site's own nodes. */
export function noteStranger(context: ClusterContext, status: Status | undefined): void {
  const { durable } = context.state;
  if (context.site === null || durable?.isNew !== true || !status?.position?.term) return;
  if ((status.shard ?? 0) !== durable.core.shard) return;
  const { stranger } = durable;
  const isRecent = stranger && context.nowMs - stranger.heardMs < context.options.nodeTimeoutMs / 2;
  if (!isRecent || !hasMoreData(stranger.status, status))
    durable.stranger = { status, heardMs: context.nowMs };
}

/**
 * Returns true if this primary should let a replica take over, because the replica has more data or the primary cannot
 * lead. The primary then reports itself as failed (`hand-over.ts`).
 */
function shouldStepAside({ myself, facts }: ClusterContext, { core }: Durable): boolean {
  if (core.isLeader || core.acceptsLoss || core.memberIds.length === 0) return false;
  const own = core.status;
  const ready = myself.replicas.filter(
    (node) => !node.is(NodeFlag.fail | NodeFlag.pfail) && canLead(core.peers.get(node.id)),
  );
  // A primary that is still loading steps aside only if its ready replicas form a majority. They can then avoid both
  // the wait for the load, which may be long, and the full synchronization after it.
  const isLoading = facts.loading || core.position === null;
  if (isLoading && !isMajority(core.memberIds, (id) => ready.some((node) => node.id === id)))
    return false;
  return ready.some((node) => {
    const status = core.peers.get(node.id)!;
    const mayWin = core.memberIds.includes(node.id) || core.wouldVouchFor(status);
    return mayWin && !node.is(NodeFlag.noFailover) && (!canLead(own) || hasMoreData(status, own));
  });
}

/**
 * Decides whether this primary confirms, delays or refuses writes. Writes and fresh reads first wait while the majority
 * is unreachable or far behind, so that a failover or a brief network outage causes no error.
 */
function serviceOf(context: ClusterContext, durable: Durable): Service {
  const { myself, state, options, nowMs } = context;
  const { core } = durable;
  const hasMajority = core.hasMajority && core.hasVoters;
  // Cap the time that one step adds to the wait: if this process was stalled, acknowledgements may be unread in its
  // sockets. Only a planned sleep between ticks counts in full.
  const hasSlept = context.wasSettled && durable.waitedMs === 0;
  const stepMsMax = hasSlept ? durableLagMsMax - tickMs : 2 * tickMs;
  durable.waitedMs += Math.min(nowMs - (durable.polledMs || nowMs), stepMsMax);
  durable.polledMs = nowMs;
  if (myself.slotCount === 0 || (hasMajority && core.commitOffset >= durable.awaitedOffset)) {
    durable.waitedMs = 0;
    durable.awaitedOffset = myself.slotCount === 0 ? 0 : durable.neededOffset;
  }
  if (myself.slotCount === 0) return "none";
  // No other copy could serve, so the only one keeps answering the reads that reveal no unconfirmed write.
  if (durable.hasBadDisk && core.isOnlyMember && core.commitOffset >= 0) return "confirming";
  const isOverdue = durable.waitedMs > options.nodeTimeoutMs + transferMsOf(durable);
  if (hasMajority && durable.waitedMs <= durableLagMsMax && !isOverdue) return "confirming";
  const { membersMin } = durable.plan ?? usualPlan;
  const isHopeless = core.memberIds.length === 0 && myself.replicas.length + 1 < membersMin;
  return isOverdue || isHopeless || state.state === "fail" ? "refusing" : "waiting";
}

/** Returns how much longer than usual the commit may take, because the writes that it waits for are large. */
function transferMsOf({ core, writtenOffset }: Durable): number {
  return core.hasMajority ? Math.max(0, writtenOffset - core.commitOffset) / durableBytesPerMs : 0;
}

/** Broadcasts our status when it changes, because elections wait for that. A new offset alone is not broadcast. */
function announce(context: ClusterContext, durable: Durable): void {
  const texts = durable.shards.all.map(({ status }) => {
    const position = status.position && { term: status.position.term, offset: 0 };
    return statusText({ ...status, position, quietFrom: undefined });
  });
  const text = `${durable.core.shard} ${texts}`;
  if (text !== durable.announced) broadcastPong(context, "all");
  durable.announced = text;
}

/**
 * Connects `DurableCore` to the cluster core. It passes on the nodes' roles, steers elections towards a node that can
 * become the leader, and decides how long clients wait. A bug here can block writes, but cannot lose any.
 */

import { isMajority, majorityOf } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { chooseElectorate } from "../electorate/choose.ts";
import { awaitsReplicas, isHandingOver } from "../failover/hand-over.ts";
import {
  durableBytesPerMs,
  durableLagMsMax,
  listedVotersMin,
  replicaWaitMsMax,
  tickMs,
} from "../limits.ts";
import { broadcastPong } from "../membership/gossip.ts";
import type { View } from "./core.ts";
import { hasMoreData } from "./rules.ts";
import type { Durable, Service } from "./state.ts";
import { canLead, statusText } from "./status.ts";

/** Steps the durable core and applies the results to the cluster. Called at the end of each event. */
export function keepDurable(context: ClusterContext, durable: Durable): void {
  const { core } = durable;
  const { hardState, stream, isLeader } = core;
  for (const id of core.peers.keys()) if (context.state.find(id) === null) core.peers.delete(id);
  durable.readLease.update(context);
  const view = { ...viewOf(context, durable), isBound: durable.readLease.isBound(context) };
  core.step(view);
  durable.readLease.update(context);
  if (core.hardState !== hardState) context.due.save = context.due.durable = true;
  if (String(core.memberIds) !== String(hardState.members.ids)) {
    context.log(
      "notice",
      `Durable writes need ${majorityOf(core.memberIds.length)} of these nodes: ${core.memberIds}.`,
    );
    chooseElectorate(context);
    context.due.updateHealth = true;
  }
  if (core.isLeader && !isLeader)
    context.log(
      "notice",
      `Leading term ${core.hardState.term}: this node was elected to confirm the shard's durable writes.`,
    );
  durable.isNew &&= core.stream === null;
  const stepsAside = view.isPrimary && shouldStepAside(context, durable);
  if (stepsAside && !durable.stepsAside)
    context.log(
      "warning",
      "A replica has data that this master lacks or is still loading. Waiting for a replica to take over.",
    );
  const service = serviceOf(context, durable);
  const isChanged = service !== durable.service || stepsAside !== durable.stepsAside;
  durable.stepsAside = stepsAside;
  durable.service = service;
  if (isChanged) context.due.updateHealth = true;
  if (isChanged || core.hardState !== hardState || core.stream !== stream)
    context.addLocalEffect({ kind: "durableChanged" });
  announce(context, durable);
}

function viewOf(context: ClusterContext, { core, isNew, leavesUntilMs }: Durable): View {
  const { state, myself, facts, health, nowMs } = context;
  // Until a member list exists, a restarted primary uses `hand-over.ts` to find out whether a replica has more data,
  // and does not campaign meanwhile.
  const isInDoubt =
    core.memberIds.length === 0 && (awaitsReplicas(context) || isHandingOver(context));
  const isAlone = state.nodeList.every((node) => node === myself || node.slotCount === 0);
  return {
    isPrimary: myself.slotCount > 0 && isAlone && !isInDoubt,
    primaryId: myself.primary?.id ?? "",
    offset: facts.fileOffset ?? facts.offset,
    lastMarker: facts.lastMarker,
    isLoading: facts.loading || core.position === null,
    wantsToLeave: nowMs < leavesUntilMs,
    isPatient: isNew && nowMs - (health.firstCheckMs || nowMs) < replicaWaitMsMax,
    isDown: (id) => state.find(id)?.is(NodeFlag.fail | NodeFlag.pfail) ?? true,
  };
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
  return ready.some(
    (node) =>
      !node.is(NodeFlag.noFailover) &&
      (!canLead(own) || hasMoreData(core.peers.get(node.id)!, own)),
  );
}

/**
 * Decides whether this primary confirms, delays or refuses writes. Writes and fresh reads first wait while the majority
 * is unreachable or far behind, so that a failover or a brief network outage causes no error.
 */
function serviceOf(context: ClusterContext, durable: Durable): Service {
  const { myself, state, options, nowMs } = context;
  const { core } = durable;
  const { hasMajority } = core;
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
  const transferMs = hasMajority
    ? (durable.writtenOffset - core.commitOffset) / durableBytesPerMs
    : 0;
  const isOverdue = durable.waitedMs > options.nodeTimeoutMs + Math.max(0, transferMs);
  if (hasMajority && durable.waitedMs <= durableLagMsMax && !isOverdue) return "confirming";
  const isHopeless = core.memberIds.length === 0 && myself.replicas.length + 1 < listedVotersMin;
  return isOverdue || isHopeless || state.state === "fail" ? "refusing" : "waiting";
}

/** Broadcasts our status when it changes, because elections wait for that. A new offset alone is not broadcast. */
function announce(context: ClusterContext, durable: Durable): void {
  const { status } = durable.core;
  const position = status.position && { term: status.position.term, offset: 0 };
  const text = statusText({ ...status, position, quietFrom: undefined });
  if (text !== durable.announced) broadcastPong(context, "all");
  durable.announced = text;
}

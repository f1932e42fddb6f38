/**
 * Maintains the voter list, by which the nodes of a single shard agree on who votes. Electing a replica without its
 * primary is safe only if that primary stops accepting writes in a minority, and both sides must count the same
 * majority. So a node does not simply count the replicas that it knows. The primary creates a list, and all nodes save
 * it and pass it on in their pings.
 *
 * - The first list contains the primary and two replicas. It is created when a node of the shard asks for one.
 * - Later lists follow `electorate/member-change.ts`. A voter refuses a candidate whose list is older than its own.
 * - The list becomes empty when no majority is possible without the primary. The primary then serves without votes
 *   again.
 * - An elected replica takes over the list, so its former primary has a vote as soon as it returns.
 *
 * Redis and Valkey do not announce support for lists (`Stance`). They are never sent a list or
 * put on one.
 */
import { majorityOf } from "../../base/redis/votes.ts";
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import { isNewerList, type VoterList } from "../bus/voter-list.ts";
import type { ClusterContext } from "../context.ts";
import { chooseElectorate } from "../electorate/choose.ts";
import { changeMembers, without } from "../electorate/member-change.ts";
import { listedVotersMax, listedVotersMin } from "../limits.ts";
import { broadcastPong } from "../membership/gossip.ts";
import { nextEpoch } from "../slots/epochs.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import { onNodeReachable } from "./failure.ts";
import { isReachable, shardList } from "./voters.ts";

/**
 * Records whether the sender supports voter lists. If the primary that created our list no longer does, we drop the
 * list, because that primary would keep accepting writes in a minority.
 */
export function noteStance(
  context: ClusterContext,
  sender: ClusterNode,
  { stance }: BusMessage,
): void {
  sender.stance = stance;
  if (stance === undefined && context.state.voterList?.primaryId === sender.id) dropList(context);
}

/**
 * Handles the voter list in a ping. We accept a newer list from any node, because the primary may have failed before it
 * told us. But a replica accepts its first list only from the primary itself, which may have counted this replica as
 * having left.
 */
export function noteList(
  context: ClusterContext,
  sender: ClusterNode,
  list: VoterList | null,
  message: BusMessage,
): void {
  const { state, myself } = context;
  sender.shownList = list;
  const lacksMajority =
    list?.primaryId === sender.id && list.ids.length > 0 && message.state === "fail";
  if (lacksMajority !== sender.lacksListedMajority) context.due.updateHealth = true;
  sender.lacksListedMajority = lacksMajority;
  const primary = myself.primary ?? myself;
  const isForUs = list?.primaryId === primary.id && primary.stance !== undefined;
  if (isForUs && sender === primary && sender.isSuspected) {
    // When a partition heals, the primary may put us on its list before it answers our ping. Clear its PFAIL flag now,
    // so that a stale suspicion does not cause a failover.
    onNodeReachable(context, sender);
  }
  const isTrusted = state.voterList !== null || primary === sender || primary === myself;
  if (isForUs && isTrusted && isNewerList(list, state.voterList)) {
    setList(context, list);
    broadcastPong(context, "all");
  }
}

/** On a primary: creates and broadcasts the next voter list, if a change is needed and allowed. */
export function reviseList(context: ClusterContext): void {
  const { state, myself } = context;
  if (!myself.isPrimary) return;
  const list = shardList(state);
  const ids = list === null ? firstVoters(state) : nextVoters(context, list);
  if (ids === null) return;
  makeList(context, ids);
  broadcastPong(context, "all");
}

/**
 * Removes a forgotten node from the voter list. This needs no majority, because CLUSTER FORGET is how an operator
 * revives a primary whose replicas are lost for good.
 */
export function unlist(context: ClusterContext, node: ClusterNode): void {
  const ids = shardList(context.state)?.ids ?? [];
  if (!context.myself.isPrimary || !ids.includes(node.id)) return;
  makeList(context, without(ids, node.id));
}

/**
 * Reissues the voter list on a replica that has just become the primary. `ids` is the list under which it was elected,
 * and is empty after a TAKEOVER.
 */
export function continueList(context: ClusterContext, ids: readonly string[]): void {
  if (context.state.voterList !== null) makeList(context, ids);
}

function firstVoters(state: ClusterState): readonly string[] | null {
  if (!isWanted(state, [])) return null;
  const ids = [state.myself.id, ...newcomers(state, [])];
  return ids.length < listedVotersMin ? null : ids.slice(0, listedVotersMin);
}

function nextVoters(context: ClusterContext, list: VoterList): readonly string[] | null {
  const { state, myself } = context;
  const { ids } = list;
  const goneIds = without(ids, myself.id).filter((id) => {
    const node = state.find(id);
    return node !== null && hasLeft(context, node);
  });
  // A node that has left the shard no longer votes, so it counts as having saved the list.
  const hasSaved = (id: string): boolean =>
    id === myself.id ||
    goneIds.includes(id) ||
    !isNewerList(list, state.find(id)?.shownList ?? null);
  return changeMembers(ids, hasSaved, () => proposeVoters(state, ids, goneIds));
}

function proposeVoters(
  state: ClusterState,
  ids: readonly string[],
  goneIds: readonly string[],
): readonly string[] | null {
  const { myself } = state;
  const others = without(ids, myself.id).map((id) => ({ id, node: state.find(id) }));
  if (!ids.includes(myself.id)) {
    return ids.length < listedVotersMax ? [...ids, myself.id] : ids.slice(1);
  }
  if (ids.length - goneIds.length < listedVotersMin) return [];
  if (goneIds.length > 0) return without(ids, goneIds[0]);
  const down = others.find(({ node }) => node === null || !isReachable(state, node));
  if (!isWanted(state, ids)) return without(ids, (down ?? others[0])?.id);
  const [newcomer] = newcomers(state, ids);
  if (newcomer !== undefined && ids.length < listedVotersMax) return [...ids, newcomer];
  // Remove a failed voter if it is surplus. Otherwise failed nodes that were replaced by new ones would accumulate
  // until they were the majority of the list.
  const failed = others.find(({ node }) => node === null || node.isFailed);
  const isSurplus = ids.length % 2 === 0 || newcomer !== undefined;
  return failed !== undefined && isSurplus ? without(ids, failed.id) : null;
}

/**
 * Returns true if a voter list is wanted: we are the only primary with slots, and a node of our shard asks that
 * replicas vote.
 */
function isWanted(state: ClusterState, ids: readonly string[]): boolean {
  const { myself } = state;
  const asks = (node: ClusterNode | null): boolean => node?.stance === "asks";
  if (myself.slotCount === 0) return false;
  const isAsked =
    asks(myself) || myself.replicas.some(asks) || ids.some((id) => asks(state.find(id)));
  // In a site the boxes vote, but a list also selects the rules for voters that compete (`eligibility.ts`).
  if (!isAsked && !state.keepsBoxVoters) return false;
  return state.nodeList.every((node) => node === myself || node.slotCount === 0);
}

/** Returns the IDs of our replicas that could vote and are not listed. */
function newcomers(state: ClusterState, ids: readonly string[]): string[] {
  return (
    state.myself.replicas
      .filter((node) => node.stance !== undefined && isReachable(state, node))
      .map(({ id }) => id)
      // In durable mode, list only durable replicas. Otherwise the others could elect one of themselves by this list.
      .filter((id) => state.durable?.core.peers.has(id) ?? true)
      .filter((id) => !ids.includes(id))
  );
}

/**
 * Returns true if the node's messages show that it no longer votes in our shard. A primary that was replaced in a
 * failover does not count as having left.
 */
function hasLeft({ myself, options }: ClusterContext, node: ClusterNode): boolean {
  if (node.stance === undefined || node.is(NodeFlag.witness)) return true;
  const primary = node.primary ?? node;
  // Ignore the node's role for one node timeout after listing it. A message from before it joined our shard may still
  // arrive on the other of its two links.
  if (primary === myself || node.dataReceivedMs - node.listedMs <= options.nodeTimeoutMs)
    return false;
  return primary.slotCount > 0 || node.shownSlots?.some((bits) => bits !== 0) === false;
}

function makeList(context: ClusterContext, ids: readonly string[]): void {
  const { myself, state } = context;
  const last = state.voterList;
  const before = shardList(state)?.ids ?? [];
  for (const node of state.nodeList) {
    if (ids.includes(node.id) && !before.includes(node.id)) node.listedMs = context.nowMs;
  }
  const epoch = Math.max(myself.configEpoch, last?.primaryId === myself.id ? last.epoch : 0);
  setList(context, { primaryId: myself.id, epoch, version: nextEpoch(last?.version ?? 0), ids });
}

/**
 * Discards our voter list when this node leaves its shard. From then on, the primary changes the list without waiting
 * for this node.
 */
export function dropList(context: ClusterContext): void {
  if (context.state.voterList !== null) setList(context, null);
}

/** Adopts a voter list. The order of effects ensures that it is saved in nodes.conf before any message carries it. */
function setList(context: ClusterContext, list: VoterList | null): void {
  const { state } = context;
  const before = state.voterList?.ids.length ?? 0;
  const count = list?.ids.length ?? 0;
  state.voterList = list;
  chooseElectorate(context);
  context.due.save = true;
  context.due.updateHealth = true;
  if (count === before) return;
  context.log(
    "notice",
    count === 0
      ? "The replicas of this shard no longer vote in failover elections."
      : `Replicas vote in this shard: ${majorityOf(count)} of ${count} nodes are needed for the master to accept ` +
          "writes, or to elect a new master.",
  );
}

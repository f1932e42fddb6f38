/**
 * Chooses the `Electorate`. The first mode that applies is taken:
 *
 *   members  In durable mode, once there is a member list, the voters of that list vote (`durable/members.ts`).
 *   list     In a single shard without a witness, the nodes on the primary's voter list vote (`failover/listing.ts`).
 *   roles    As in Redis, the primaries with slots vote. So do witnesses (`cluster-witness`), which hold no data. While
 *            a witness is known and one primary has all slots, its replicas also vote. A primary, a replica and a
 *            witness are then three voters, and any one of them may fail.
 *
 * In an asynchronous site with several shards, the boxes name the voters, one node per box, and the mode selects only
 * the other rules. Without that, a box that has taken over a second primary would hold the majority, and its primaries
 * could never be replaced. The boxes change the voters one at a time (`src/keeper/voters.ts`). They also name the
 * voters of a single shard, once they have taken those over from its list or roles.
 */
import { doReplicasVote, majorityOf, votesByRole } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { shardList } from "../failover/voters.ts";
import type { ClusterNode } from "../state.ts";

/**
 * Recomputes `context.electorate`. Must be called after any change of roles, slots, known nodes, the voter list or the
 * durable members.
 */
export function chooseElectorate(context: ClusterContext): void {
  const { state, myself } = context;
  let shards = 0;
  let hasWitness = false;
  for (const node of state.nodeList) {
    if (node.is(NodeFlag.witness)) hasWitness = true;
    else if (node.isPrimary && node.slotCount > 0) shards++;
  }
  state.size = shards;
  const ownsAll = shards === 1 && (myself.primary ?? myself).slotCount > 0;
  const list = ownsAll && !hasWitness ? shardList(state) : null;
  const core = state.activeDurableCore;
  const listedIds = core?.voterIds ?? list?.ids;
  const ids = core?.voterIds ?? state.boxVoterIds ?? listedIds;
  const replicasVote = doReplicasVote(shards, hasWitness, listedIds !== undefined);
  const hasVote = (node: ClusterNode): boolean =>
    ids?.includes(node.id) ?? hasVoteByRole(node, replicasVote);
  const voterCount = (ids ?? state.nodeList.filter(hasVote)).length;
  context.electorate = {
    mode: core !== null ? "members" : list !== null ? "list" : "roles",
    list,
    shards: core && (state.durable?.shards ?? null),
    hasVote,
    voterCount,
    quorum: majorityOf(voterCount),
    replicasVote,
    listedIds: listedIds ?? [],
    votersCompete: listedIds !== undefined,
  };
}

function hasVoteByRole(node: ClusterNode, replicasVote: boolean): boolean {
  const role = node.is(NodeFlag.witness) ? "witness" : node.isPrimary ? "primary" : "replica";
  const primary = node.isPrimary ? node : node.isReplica ? node.primary : null;
  return votesByRole(role, primary !== null && primary.slotCount > 0, replicasVote);
}

/** Adopts the voters that the box has named. The caller must then choose the electorate again. */
export function setBoxVoters(
  { state, due }: ClusterContext,
  ids: readonly string[] | null,
  areKept: boolean,
): void {
  // A box that has just started names no voters yet.
  if (ids === null && (areKept || state.keepsBoxVoters)) return;
  state.keepsBoxVoters ||= areKept;
  state.boxVoterIds = ids;
  if (state.keepsBoxVoters) due.save = true;
}

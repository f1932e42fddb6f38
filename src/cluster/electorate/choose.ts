/**
 * Chooses the `Electorate`, the set of election rules that the cluster core uses. The first case that applies is taken:
 *
 *   1. In durable mode, once there is a member list, the voters of that list vote (`durable/members.ts`).
 *   2. In a single shard without a witness, once the primary has created a voter list, the listed nodes vote.
 *   3. Otherwise the nodes' roles decide who votes.
 *
 * In an asynchronous site with several shards, the boxes name the voters, one node per box, and the chosen electorate supplies only
 * the other rules. Without that, a box that has taken over a second primary would hold the majority, and its primaries
 * could never be replaced. The boxes change the voters one at a time (`src/keeper/voters.ts`). Once a site has been
 * reshaped, they also name the voters of a single shard, unless it is durable.
 */
import { doReplicasVote } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { shardList } from "../failover/voters.ts";
import { ListElectorate } from "./by-list.ts";
import { MemberElectorate } from "./by-members.ts";
import { RoleElectorate } from "./by-role.ts";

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
  const voters = {
    ids: core?.voterIds ?? state.boxVoterIds ?? listedIds,
    replicasVote: doReplicasVote(shards, hasWitness, listedIds !== undefined),
  };
  if (core !== null && state.durable !== null)
    context.electorate = new MemberElectorate(context, voters, state.durable.shards);
  else if (list !== null) context.electorate = new ListElectorate(context, voters, list);
  else context.electorate = new RoleElectorate(context, voters);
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

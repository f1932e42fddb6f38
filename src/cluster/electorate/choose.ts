/**
 * Chooses the electorate. The first of these that applies counts:
 *
 *   1. The durable mode, once it has members.
 *   2. A single shard without a witness, once its primary has made a list of voters.
 *   3. The roles of the nodes.
 *
 * In a site of several shards the boxes name the voters, one node of each, and only the other rules are the mode's. Otherwise
 * a box that has taken over a second primary would be the majority, and nothing could replace it. The boxes change them
 * one at a time (`src/keeper/voters.ts`).
 */
import { doReplicasVote } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { shardList } from "../failover/voters.ts";
import { ListElectorate } from "./by-list.ts";
import { MemberElectorate } from "./by-members.ts";
import { RoleElectorate } from "./by-role.ts";

/** Must be called after changes of roles, slots, nodes, lists and members. */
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
  const core = state.durable?.core.memberIds.length ? state.durable.core : null;
  const listedIds = core?.memberIds ?? list?.ids;
  const voters = {
    ids: state.boxVoterIds ?? listedIds,
    replicasVote: doReplicasVote(shards, hasWitness, listedIds !== undefined),
  };
  if (core !== null) context.electorate = new MemberElectorate(context, voters, core);
  else if (list !== null) context.electorate = new ListElectorate(context, voters, list);
  else context.electorate = new RoleElectorate(context, voters);
}

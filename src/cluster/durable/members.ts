/**
 * Says whose copies count in a durable shard and who votes, and which change of that list its leader should make next.
 * `DurableCore` makes the change when `rules.ts` allows it, so a mistake here can stall writes but cannot lose any.
 *
 * | shape                   | voters        | members |
 * | ----------------------- | ------------- | ------- |
 * | one box                 | that box      | one     |
 * | two boxes               | the first box | two     |
 * | two boxes and a witness | all boxes     | two     |
 * | one shard, more boxes   | all boxes     | three   |
 * | each of several shards  | all boxes     | two     |
 * | a cluster by hand       | the members   | three   |
 *
 * A shard with two members drops one that fails, and then confirms on one disk. A shard with three needs no such step.
 */
import type { DurablePlan } from "../../base/redis/votes.ts";
import { isMajority, VOTERS_MIN } from "../../base/redis/votes.ts";
import { without } from "../electorate/member-change.ts";
import { listedVotersMax } from "../limits.ts";
import type { Members } from "./status.ts";

/** A member list without its place in the order of lists. */
export type Roster = Pick<Members, "ids" | "voterIds">;

/** The plan of a cluster by hand, and of a node that has not heard from its box yet. */
export const usualPlan: DurablePlan = { membersMin: VOTERS_MIN };

/** What a leader knows about the other nodes. */
export interface Roll {
  readonly leaderId: string;
  /** The followers that have nearly all committed data, and may become members. */
  readonly currentIds: readonly string[];
  /** The members that should be dropped, with the one that has the least data first. */
  readonly failingIds: readonly string[];
  answers(id: string): boolean;
}

export function votersOf({ ids, voterIds }: Roster): readonly string[] {
  return voterIds ?? ids;
}

/** Omits the voters if they are the members. Release 0.5.0 reads only that form. */
export function rosterOf(ids: readonly string[], voterIds: readonly string[] | undefined): Roster {
  const areSame = voterIds?.length === ids.length && voterIds.every((id) => ids.includes(id));
  return voterIds === undefined || areSame ? { ids } : { ids, voterIds };
}

/** Returns the list that the leader should work towards next, or null if the present one is right. */
export function nextRoster(present: Roster, plan: DurablePlan, roll: Roll): Roster | null {
  const ids = nextMemberIds(present.ids, plan, roll);
  // Without a plan, members that are the voters stay so. But a second member must not get a vote, which it could block.
  const keepsVoters = plan.voterIds !== undefined || present.ids.length < VOTERS_MIN;
  if (ids !== null) return rosterOf(ids, keepsVoters ? votersOf(present) : present.voterIds);
  const voterIds = plan.voterIds && nextVoterIds(votersOf(present), plan.voterIds, roll);
  return voterIds ? rosterOf(present.ids, voterIds) : null;
}

/** Adding comes first, so that a failed member is replaced without a time in which the shard has fewer copies. */
function nextMemberIds(
  ids: readonly string[],
  { membersMin }: DurablePlan,
  { leaderId, currentIds, failingIds }: Roll,
): readonly string[] | null {
  // A leader that was elected on a member's word need not wait for that member to join it (rule 7).
  if (membersMin === 1 && ids.every((id) => failingIds.includes(id))) return [leaderId];
  const newcomer = currentIds.find((id) => !ids.includes(id));
  if (newcomer !== undefined && ids.length < listedVotersMax) {
    const larger = [...ids, newcomer];
    // Without such a majority, a further member would only raise the number of nodes that a write needs.
    if (isMajority(larger, (id) => currentIds.includes(id))) return larger;
  }
  return failingIds.length > 0 && ids.length > membersMin ? without(ids, failingIds[0]) : null;
}

/** No list is proposed that its own voters could not store now, because the shard would stall on it. */
function nextVoterIds(
  present: readonly string[],
  wanted: readonly string[],
  { leaderId, answers }: Roll,
): readonly string[] | undefined {
  const missing = wanted.filter((id) => !present.includes(id));
  const surplus = present.filter((id) => !wanted.includes(id));
  // Two voters would need each other, so a leader that votes alone takes all the new ones at once (rule 7).
  const mayLeap = missing.length > 0 && String(present) === leaderId;
  const steps = mayLeap
    ? [wanted.slice(0, listedVotersMax)]
    : [
        ...surplus.filter((id) => !answers(id)).map((id) => without(present, id)),
        ...missing.filter(answers).map((id) => [...present, id]),
        ...surplus.map((id) => without(present, id)),
      ];
  return steps.find((ids) => ids.length <= listedVotersMax && isMajority(ids, answers));
}

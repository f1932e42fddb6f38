/**
 * Determines which nodes vote in failovers. The first node of each box votes (`src/cluster/electorate/choose.ts`). Each
 * box stores that node's ID in its own entry of the site's record, so all boxes know the voters even while one is
 * unreachable.
 *
 * Only one entry changes when a box joins, leaves or gets a new first node. So any majority before the change overlaps
 * with any majority after it.
 *
 * A single shard begins with the voters of an ordinary cluster. The record first takes these over, by naming the boxes
 * that have no vote. Those then get theirs one at a time.
 */
import { boxVotersRelease } from "../base/version.ts";
import { allMembersRun } from "./releases.ts";
import type { OwnNode } from "./report.ts";
import { type Member, type Site, succeeds } from "./site.ts";
import type { Survey } from "./survey.ts";

/**
 * Returns the IDs of the voting nodes, one per box. Returns undefined while the ordinary cluster voting rules apply:
 * until each box has recorded its voter, and in a single shard until the record has taken over the voters.
 */
export function voterIdsOf({ site }: Survey): string[] | undefined {
  const voterlessIds = voterlessIdsOf(site);
  if (!site.wasWhole || (site.shape.shards === 1 && voterlessIds === undefined)) return undefined;
  const ids = boxVoterIdsOf(site, voterlessIds) ?? [];
  return ids.length > (voterlessIds === undefined ? 1 : 0) ? ids : undefined;
}

/** Returns the boxes that have no vote yet, or undefined if the record has not taken over the voters. */
export function voterlessIdsOf(site: Site): readonly string[] | undefined {
  return site.reshaping?.voterlessIds ?? site.voterlessIds;
}

/** Returns the boxes whose nodes have no vote at present, or undefined if the nodes do not agree about that. */
export function presentVoterlessIds({ boxes, owners }: Survey): string[] | undefined {
  const voterless = boxes.filter(({ report }) => !report.nodes.some(({ site }) => site.hasVote));
  const isKnown =
    boxes.every(({ member }) => member.voterId) &&
    owners.every(({ site }) => site.voterCount === boxes.length - voterless.length);
  return isKnown ? voterless.map(({ member }) => member.id) : undefined;
}

/** Returns the next record on a single shard's way to one vote per box, or undefined if nothing changes now. */
export function withBoxVoters(survey: Survey): Site | undefined {
  const { site, nodes, boxes } = survey;
  if (site.shape.shards !== 1 || site.reshaping !== undefined || !site.wasWhole) return undefined;
  if (site.voterlessIds?.length === 0 || !allMembersRun(survey, boxVotersRelease)) return undefined;
  // A small or durable site has voters of its own. It continues here once it has grown, or has left that mode.
  if (survey.isSmall || site.isDurable || nodes.some(({ durable }) => durable)) return undefined;
  if (site.voterlessIds !== undefined) {
    const isStored = boxes.every(
      ({ report }) =>
        report.site?.voterlessIds?.length === site.voterlessIds?.length && !report.shared.isUnsaved,
    );
    return isStored && mayAddVoter(survey)
      ? { ...site, voterlessIds: site.voterlessIds.slice(1) }
      : undefined;
  }
  // While a box joins or a replica is replaced, the primary may be changing its voter list.
  const isSettled =
    survey.isServed && survey.isAgreed && boxes.every(({ report }) => !report.doing);
  const voterlessIds = isSettled ? presentVoterlessIds(survey) : undefined;
  return voterlessIds && { ...site, voterlessIds };
}

/** Returns true if all nodes have stored the present voters. */
export function areVotersStored(survey: Survey): boolean {
  const count = voterIdsOf(survey)?.length;
  return survey.nodes.every(({ site }) => site.keepsVoters && site.voterCount === count);
}

/**
 * Once all nodes have stored the present voters, one more may be added: the old and the new majorities then overlap. A
 * new voter has no record of which replicas lag, so none may lag when it gets its vote.
 */
export function mayAddVoter(survey: Survey): boolean {
  return areVotersStored(survey) && survey.replicas.every(({ isSynchronized }) => isSynchronized);
}

/** Returns the node that votes for each box except the given ones, or undefined until each box has recorded it. */
export function boxVoterIdsOf(site: Site, exceptIds: readonly string[] = []): string[] | undefined {
  const members = site.members.filter(
    ({ id, state }) => state !== "gone" && !exceptIds.includes(id),
  );
  const ids = members
    .filter((old) => !members.some((next) => next.voterId && succeeds(next, old)))
    .map(({ voterId }) => voterId);
  return ids.includes(undefined) ? undefined : [...new Set(ids.flatMap((id) => id || []))];
}

/**
 * Returns the initial `voterId` of a joining box, which has no node yet. It is an empty string if the site already has
 * one vote per box, because undefined would disable that scheme for all boxes.
 */
export function firstVoterId({ members, wasWhole }: Site, own: Member): string | undefined {
  const others = members.filter((each) => each !== own && each.state !== "gone");
  return wasWhole && others.some(({ voterId }) => voterId) ? "" : undefined;
}

/**
 * Returns the ID of this box's first node as its voter, but only once that node has met all other nodes. A voter that
 * the others do not know yet would raise the required majority without being able to vote.
 */
export function ownVoterId(survey: Survey, own: readonly OwnNode[]): string | undefined {
  const first = own.find(({ port }) => port === survey.own.port);
  if (first === undefined) return undefined;
  const knowsAll = survey.nodes.every((node) => first.view.some(({ id }) => id === node.id));
  return knowsAll ? first.view.find(({ flags }) => flags.includes("myself"))?.id : undefined;
}

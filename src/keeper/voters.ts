/**
 * Determines which nodes vote in failovers. In a site with several shards, the first node of each box votes
 * (`src/cluster/electorate/choose.ts`). Each box stores that node's ID in its own entry of the site's record, so all
 * boxes know the voters even while one is unreachable.
 *
 * Only one entry changes when a box joins, leaves or gets a new first node. So any majority before the change overlaps
 * with any majority after it.
 */
import type { OwnNode } from "./report.ts";
import { type Member, type Site, succeeds } from "./site.ts";
import type { Survey } from "./survey.ts";

/**
 * Returns the IDs of the voting nodes, one per box. Returns undefined while the ordinary cluster voting rules apply: in
 * a site with one shard that was never reshaped, or until each box has recorded its voter.
 */
export function voterIdsOf({ site }: Survey): string[] | undefined {
  const { reshaping } = site;
  if (!site.wasWhole || (site.shape.shards === 1 && reshaping === undefined)) return undefined;
  const ids = boxVoterIdsOf(site, reshaping?.voterlessIds) ?? [];
  return ids.length > (reshaping === undefined ? 1 : 0) ? ids : undefined;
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

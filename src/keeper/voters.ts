/**
 * In a site of several shards, the first node of each box votes (`src/cluster/electorate/choose.ts`). Each box notes that
 * node in its own entry of the site's record, so all know the voters also while a box is silent.
 *
 * A box joins, leaves or gets another first node by a change of one entry. So the majorities before and after share a box.
 */
import type { OwnNode } from "./report.ts";
import { type Member, type Site, succeeds } from "./site.ts";
import type { Survey } from "./survey.ts";

/** Returns undefined while the nodes vote as in any cluster: with one shard, and until all boxes are of this release. */
export function voterIdsOf({ site, nodes }: Survey): string[] | undefined {
  if (!site.wasWhole || site.shape.shards === 1) return undefined;
  const members = site.members.filter(({ state }) => state !== "gone");
  const ids = members
    .filter((old) => !members.some((next) => next.voterId && succeeds(next, old)))
    .map(({ voterId }) => voterId);
  if (ids.includes(undefined) || nodes.some((node) => node.site === undefined)) return undefined;
  const known = [...new Set(ids.flatMap((id) => id || []))];
  return known.length > 1 ? known : undefined;
}

/** A box that joins must not switch the others' votes off while it has no node yet. */
export function firstVoterId({ members, wasWhole }: Site, own: Member): string | undefined {
  const others = members.filter((each) => each !== own && each.state !== "gone");
  return wasWhole && others.some(({ voterId }) => voterId) ? "" : undefined;
}

/** A voter that the others do not know yet would count against their majority. */
export function ownVoterId(survey: Survey, own: readonly OwnNode[]): string | undefined {
  const first = own.find(({ port }) => port === survey.own.port);
  if (first?.site === undefined) return undefined;
  const knowsAll = survey.nodes.every((node) => first.view.some(({ id }) => id === node.id));
  return knowsAll ? first.view.find(({ flags }) => flags.includes("myself"))?.id : undefined;
}

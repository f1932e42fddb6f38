/**
 * Summarizes the cluster as a box's own nodes see it: which nodes own slots, which of those are reachable, and which
 * nodes seem to have failed.
 */
import { isFailing, isReached } from "./chores.ts";
import type { BoxReport, OwnNode } from "./report.ts";

export interface Opinions {
  readonly reported: Pick<BoxReport, "ownerIds" | "reachedIds" | "suspectedIds">;
  readonly failedPrimaryIds: readonly string[];
}

export function opinionsOf(nodes: readonly OwnNode[]): Opinions {
  const lines = nodes.flatMap(({ view }) => view);
  const idsOf = (some: typeof lines): string[] => [...new Set(some.map(({ id }) => id))];
  const owners = lines.filter(({ slots }) => slots.length > 0);
  const failing = lines.filter(isFailing);
  const unansweredIds = nodes.flatMap(({ site }) => site.unansweredIds ?? []);
  const reported = {
    ownerIds: idsOf(owners),
    reachedIds: idsOf(owners.filter(isReached)),
    suspectedIds: [...new Set([...idsOf(failing), ...unansweredIds])],
  };
  return { reported, failedPrimaryIds: idsOf(failing.filter(({ isPrimary }) => isPrimary)) };
}

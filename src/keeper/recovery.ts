/**
 * Makes an operator's recovery outrank everything that the lost boxes know. They may have worked on without the
 * survivors, so their members, configuration and epochs may seem newer.
 */
import { hasEnoughApplicants, isAdmitted } from "./admission.ts";
import type { KeeperEffect } from "./effects.ts";
import { common } from "./ranges.ts";
import { type BoxReport, knowsAdmission } from "./report.ts";
import { type Member, mergeSites, recoveryCountOf, type Site, withMember } from "./site.ts";
import type { Survey } from "./survey.ts";

/** Returns true if nothing may be learned from this report, because its box has missed a recovery or was removed. */
export function isOutranked(site: Site, report: BoxReport): boolean {
  const count = recoveryCountOf(site);
  const other = recoveryCountOf(report.site);
  if (count === 0 || other > count) return false;
  const isGone = site.members.some(({ id, state }) => id === report.id && state === "gone");
  // Earlier releases drop the count.
  return isGone || (knowsAdmission(report) && other < count);
}

/**
 * Returns our record after we have heard of a later recovery. Its members replace ours. A member that the survivors did
 * not know has joined the lost boxes, and is given up with them.
 */
export function afterRecovery(
  site: Site,
  recovered: Site,
  own: Member,
  isApplicant: boolean,
): Site {
  const { members, abandoned } = recovered;
  const stays =
    isApplicant || isAdmitted(recovered, own.id) || members.some(({ id }) => id === own.id);
  const next = { ...mergeSites(site, recovered), members, abandoned };
  return withMember(next, stays ? own : { ...own, state: "gone" });
}

/**
 * Returns the commands with which a surviving box keeps its slots, if its record has had a recovery since `before`. The
 * lost boxes may have replaced its primaries under higher epochs.
 */
export function outranking(before: Site, site: Site, { own, owners }: Survey): KeeperEffect[] {
  const isNew = recoveryCountOf(site) > recoveryCountOf(before);
  if (!isNew || !site.recovery?.survivorIds.includes(own.id)) return [];
  return owners
    .filter(({ box }) => box.report === own)
    .filter((node) =>
      owners.every((other) => other === node || common(other.slots, node.slots).length === 0),
    )
    .map(({ port }) => ({ kind: "command", port, words: ["CLUSTER", "BUMPEPOCH", "OUTRANK"] }));
}

/** Notices CLUSTER FAILOVER TAKEOVER and LOSE-DATA on this box's nodes. Without a majority, they count as a recovery. */
export class ForcedFailovers {
  /** For each port, the number of such commands that no longer count. */
  private readonly pastCounts = new Map<number, number>();

  /** Must be called in each round. Returns true once, when such commands have given all slots to the survivors. */
  admit(survey: Survey): boolean {
    const counts = survey.own.nodes.map(
      ({ port, site }) => [port, site?.forcedCount ?? 0] as const,
    );
    const wasForced = counts.some(([port, count]) => count > (this.pastCounts.get(port) ?? count));
    const hasMajority = survey.isMajority();
    const admits = wasForced && !hasMajority && survey.isServed && hasEnoughApplicants(survey);
    for (const [port, count] of counts) {
      // A node that restarts counts from zero.
      const past = Math.min(count, this.pastCounts.get(port) ?? count);
      this.pastCounts.set(port, hasMajority || admits ? count : past);
    }
    return admits;
  }
}

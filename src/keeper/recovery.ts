/**
 * Makes an operator's recovery outrank everything that the lost boxes know. They may have worked on without the
 * survivors, so their members, configuration and epochs may seem newer.
 */
import { hasEnoughApplicants, isAdmitted } from "./admission.ts";
import type { BoxReport } from "./report.ts";
import { type Member, mergeSites, recoveryRankOf, type Site, withMember } from "./site.ts";
import type { Survey } from "./survey.ts";

/** Returns true if nothing may be learned from this report, because its box has missed a recovery or was removed. */
export function isOutranked(site: Site, report: BoxReport): boolean {
  const rank = recoveryRankOf(site);
  const other = report.site?.recovery;
  if (rank === 0 || recoveryRankOf(report.site) > rank) return false;
  if (site.members.some(({ id, state }) => id === report.id && state === "gone")) return true;
  if (tookPart(site, report.id)) return false;
  return other?.rank !== rank || !other.presentIds.some((id) => tookPart(site, id));
}

export function tookPart({ recovery }: Site, id: string): boolean {
  return recovery?.presentIds.includes(id) === true;
}

/**
 * Returns our record after we have heard of a later recovery. Unless we took part, its members replace ours. A member
 * that the survivors did not know has joined the lost boxes, and is given up with them.
 */
export function afterRecovery(
  site: Site,
  recovered: Site,
  own: Member,
  isApplicant: boolean,
): Site {
  if (tookPart(recovered, own.id)) return mergeSites(site, recovered);
  const { members, abandoned } = recovered;
  const stays =
    isApplicant || isAdmitted(recovered, own.id) || members.some(({ id }) => id === own.id);
  const next = { ...mergeSites(site, recovered), members, abandoned };
  return withMember(next, stays ? own : { ...own, state: "gone" });
}

/**
 * Notices CLUSTER FAILOVER TAKEOVER and LOSE-DATA on this box's nodes. Without a majority, they count as a recovery.
 */
export class ForcedFailovers {
  /** For each port, the number of such commands that no longer count. */
  private readonly pastCounts = new Map<number, number>();

  /** Must be called in each round. Returns true once, when such commands have given all slots to the survivors. */
  admit(survey: Survey): boolean {
    // New boxes bring a small site no majority. It needs a new voter, which only `atoll recover` chooses.
    if (survey.isSmall) return false;
    const counts = survey.own.nodes.map(({ port, site }) => [port, site.forcedCount ?? 0] as const);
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

/**
 * Raises the epochs of a box's primaries, and the version of its shared configuration, once after each recovery in which
 * the box took part. The lost boxes may have higher ones, with which they would undo all later changes if they returned.
 */
import type { KeeperEffect } from "./effects.ts";
import type { Membership } from "./membership.ts";
import { tookPart } from "./recovery.ts";
import { learned } from "./shared-state.ts";
import { recoveryRankOf } from "./site.ts";
import type { Survey } from "./survey.ts";

export class Outranking {
  /** The rank for which the commands were sent in the previous round. */
  private sentRank: number | undefined;

  /** Must be called in each round. The result is saved one round after the commands, so a crash only repeats them. */
  round(membership: Membership, survey: Survey): KeeperEffect[] {
    const { site, own, owners, boxes } = survey;
    const { sentRank } = this;
    const rank = recoveryRankOf(site);
    this.sentRank = undefined;
    if (!tookPart(site, own.id) || membership.record.raisedRank === rank) return [];
    const primaries = owners.filter(({ box }) => box.report === own);
    // A box that was off for a while must not take back slots that have been failed over since the recovery.
    const isDisputed = boxes.some(
      ({ report: { ownerIds = [] } }) =>
        ownerIds.length > 0 && primaries.some(({ id }) => !ownerIds.includes(id)),
    );
    if (!survey.isMajority() || own.absent.length > 0 || isDisputed) return [];
    if (sentRank !== rank) {
      this.sentRank = rank;
      return primaries.map(({ port }) => ({
        kind: "command",
        port,
        words: ["CLUSTER", "BUMPEPOCH", "OUTRANK"],
      }));
    }
    const { shared } = membership;
    if (site.isEncrypted && shared.version.number < rank) {
      const version = { number: rank, runId: own.runId };
      const content = { text: shared.text, editIds: shared.editIds };
      membership.setShared(learned(shared, { promised: version, version, content }));
    }
    membership.record = { ...membership.record, raisedRank: rank };
    return [];
  }
}

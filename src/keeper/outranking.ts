/**
 * Raises the epochs of a box's primaries, and the version of its shared configuration, once after each recovery in
 * which the box took part. The lost boxes may have higher ones, with which they would undo all later changes if they
 * returned.
 */

import type { KeeperEffect } from "./effects.ts";
import type { Membership } from "./membership.ts";
import { tookPart } from "./recovery.ts";
import type { OwnNode } from "./report.ts";
import { learned } from "./shared-state.ts";
import { recoveryRankOf } from "./site.ts";
import type { Survey } from "./survey.ts";

export class Outranking {
  private rank = 0;
  /** By node ID: its epoch before the first command for `rank`. */
  private readonly formerEpochs = new Map<string, number>();

  /** Must be called in each round. The box notes its success only when it sees the new epochs. */
  round(membership: Membership, survey: Survey, nodes: readonly OwnNode[]): KeeperEffect[] {
    const { site, own } = survey;
    const rank = recoveryRankOf(site);
    if (!tookPart(site, own.id) || membership.record.raisedRank === rank || !survey.isMajority())
      return [];
    if (rank !== this.rank) this.formerEpochs.clear();
    this.rank = rank;
    const { shared } = membership;
    if (shared.version.number < rank) {
      const version = { number: rank, runId: own.runId };
      const content = { text: shared.text, editIds: shared.editIds };
      membership.setShared(learned(shared, { promised: version, version, content }));
    }
    const effects: KeeperEffect[] = [];
    let isDone = own.absent.length === 0;
    for (const { port, view } of nodes) {
      const line = view.find(({ flags }) => flags.includes("myself"));
      if (line === undefined || line.slots.length === 0) continue;
      if (line.epoch > (this.formerEpochs.get(line.id) ?? line.epoch)) continue;
      isDone = false;
      if (!isUndisputed(survey, line.id)) continue;
      this.formerEpochs.set(line.id, line.epoch);
      effects.push({ kind: "command", port, words: ["CLUSTER", "BUMPEPOCH", "OUTRANK"] });
    }
    if (isDone) membership.record = { ...membership.record, raisedRank: rank };
    return effects;
  }
}

/** A box that was off for a while must not take back slots that have been failed over since the recovery. */
function isUndisputed(survey: Survey, id: string): boolean {
  const informed = survey.boxes.filter(({ report }) => report.ownerIds?.length);
  return (
    survey.isMajority(informed) && informed.every(({ report }) => report.ownerIds?.includes(id))
  );
}

/**
 * Handles the keys of slots that another node has taken without a migration. They may be the only copy, so a node of a
 * site deletes them only after it has set its data aside. Until then they stay in memory and in the files, where no
 * client can reach them.
 */
import { backOff } from "../../base/backoff.ts";
import { lostKeysRetryMsMax, lostKeysRetryMsMin } from "../../base/limits.ts";
import { busySlots, type SlotJob } from "../migration/slot-job.ts";
import type { SlotOwner } from "../migration/slot-owner.ts";

const why = "Another node has taken slots in which this node has keys";

export class LostKeys {
  /** The slots whose keys wait to be set aside. */
  private readonly kept = new Set<number>();
  private failures = 0;
  private retryAtMs = 0;

  constructor(
    private readonly cluster: SlotOwner,
    private readonly jobs: readonly SlotJob[],
  ) {}

  /** Deletes the keys of these slots, at once or when they have been set aside. */
  add(slots: readonly number[]): void {
    const { node, slotDeletions } = this.cluster;
    const migrated = busySlots(this.jobs);
    const isLost = (slot: number): boolean =>
      node.persistence.setsAside && !migrated.has(slot) && slotDeletions.countKeys(slot) > 0;
    const lost = new Set(slots.filter(isLost));
    for (const slot of lost) this.kept.add(slot);
    if (lost.size > 0) this.setAside();
    slotDeletions.add(slots.filter((slot) => !lost.has(slot)));
  }

  cron(nowMs: number): void {
    if (this.kept.size === 0) return;
    const { core, slotDeletions } = this.cluster;
    const busy = busySlots(this.jobs);
    // Once a slot returns or is imported, its keys are no longer only the lost ones. A replica follows its primary.
    for (const slot of this.kept) {
      const { owner, importingFrom } = core.queries.slot(slot);
      const isInUse = owner === "mine" || importingFrom !== null || busy.has(slot);
      if (isInUse || !core.queries.isPrimary || slotDeletions.countKeys(slot) === 0)
        this.kept.delete(slot);
    }
    if (this.kept.size > 0 && nowMs >= this.retryAtMs) this.setAside();
  }

  private setAside(): void {
    const { node, slotDeletions } = this.cluster;
    const slots = [...this.kept];
    if (node.persistence.setPresentDataAside(why)) {
      this.kept.clear();
      this.failures = 0;
      slotDeletions.add(slots);
      return;
    }
    const waitMs = backOff(lostKeysRetryMsMin, lostKeysRetryMsMax, this.failures++);
    this.retryAtMs = node.clock.steadyMs() + waitMs;
    node.log.warning(
      `This node keeps the keys of ${slots.length} slots that another node has taken, because it cannot set them ` +
        `aside. Make room on its disk. It tries again in ${waitMs / 1000} seconds.`,
    );
  }
}

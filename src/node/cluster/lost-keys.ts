/**
 * Handles the keys of slots that another node has taken without a migration. They may be the only copy, so a node of a
 * site deletes them only after it has set its data aside. Until then they stay in memory and in the files, hidden from
 * clients, and nodes.conf lists their slots.
 */
import { backOff } from "../../base/backoff.ts";
import { lostKeysRetryMsMax, lostKeysRetryMsMin } from "../../base/limits.ts";
import { slotRanges, slotSet } from "../../cluster/slots/slot-bitmap.ts";
import { busySlots, slotsOf } from "../migration/slot-job.ts";
import type { SlotMigrations } from "../migration/slot-migrations.ts";
import type { SlotOwner } from "../migration/slot-owner.ts";
import type { SavedConfig } from "./saved-config.ts";

const why = "Another node has taken slots in which this node has keys";

export class LostKeys {
  /** The slots whose keys wait to be set aside. */
  private kept: readonly number[] = [];
  private failures = 0;
  private retryAtMs = 0;

  constructor(
    private readonly cluster: SlotOwner & { readonly migrations: SlotMigrations },
    private readonly saved: SavedConfig,
  ) {}

  /** Deletes the keys of these slots, at once or when they have been set aside. */
  add(slots: readonly number[]): void {
    const { node, slotDeletions } = this.cluster;
    const migrated = busySlots(this.cluster.migrations.jobs);
    const isLost = (slot: number): boolean =>
      node.persistence.setsAside && !migrated.has(slot) && slotDeletions.countKeys(slot) > 0;
    const lost = new Set(slots.filter(isLost));
    if (lost.size > 0) this.setAside([...new Set([...this.kept, ...lost])]);
    slotDeletions.add(slots.filter((slot) => !lost.has(slot)));
  }

  /** Shows the keys of slots that have returned or are imported, because they are no longer only the lost ones. */
  onSlotsChanged(): void {
    if (this.kept.length === 0) return;
    const { core, slotDeletions } = this.cluster;
    const busy = busySlots(this.cluster.migrations.jobs);
    const isKept = (slot: number): boolean => {
      const { owner, importingFrom } = core.queries.slot(slot);
      const isInUse = owner === "mine" || importingFrom !== null || busy.has(slot);
      return !isInUse && slotDeletions.countKeys(slot) > 0;
    };
    // A replica leaves its keys to the synchronization with its primary.
    const left = core.queries.isPrimary ? this.kept.filter(isKept) : [];
    if (left.length < this.kept.length) this.keep(left);
  }

  cron(nowMs: number): void {
    this.onSlotsChanged();
    if (this.kept.length > 0 && nowMs >= this.retryAtMs) this.setAside(this.kept);
  }

  /** Called after a load. Drops the slots from nodes.conf that are not among those that are still `lost`. */
  onLoaded(lost: readonly number[]): void {
    const listed = new Set(slotsOf(this.saved.lostSlots));
    if (listed.size > 0) this.keep(lost.filter((slot) => listed.has(slot)));
  }

  /** Replaces the list of the slots whose keys wait. */
  private keep(slots: readonly number[]): void {
    const { core, node, migrations } = this.cluster;
    const shown = this.kept.filter((slot) => !migrations.copies.has(slot));
    if (this.kept.length > 0) node.engine.slots.hide(slotSet(shown), false);
    if (slots.length > 0) node.engine.slots.hide(slotSet(slots), true);
    this.kept = slots;
    const ranges = slotRanges(slotSet(slots));
    if (String(ranges) === String(this.saved.lostSlots)) return;
    this.saved.lostSlots = ranges;
    this.saved.save(core.queries.config());
  }

  private setAside(slots: readonly number[]): void {
    const { node, slotDeletions } = this.cluster;
    if (node.persistence.setPresentDataAside(why)) {
      this.failures = 0;
      slotDeletions.add(slots);
      this.keep([]);
      return;
    }
    this.keep(slots);
    const waitMs = backOff(lostKeysRetryMsMin, lostKeysRetryMsMax, this.failures++);
    this.retryAtMs = node.clock.steadyMs() + waitMs;
    node.log.warning(
      `This node keeps the keys of ${slots.length} slots that another node has taken, because it cannot set them ` +
        `aside. Make room on its disk. It tries again in ${waitMs / 1000} seconds.`,
    );
  }
}

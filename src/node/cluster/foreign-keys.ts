/**
 * Decides what becomes of the keys that a primary has in slots of other nodes, after a load and when it loses slots.
 * Used by `ClusterRuntime`.
 */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { isRestore } from "../../persistence/recovery.ts";
import { slotsOf } from "../migration/slot-job.ts";
import type { SlotMigrations } from "../migration/slot-migrations.ts";
import type { SlotOwner } from "../migration/slot-owner.ts";
import { LostKeys } from "./lost-keys.ts";
import type { SavedConfig } from "./saved-config.ts";
import type { StartFiles } from "./start-files.ts";

interface Owner extends SlotOwner {
  readonly migrations: SlotMigrations;
  readonly startFiles: StartFiles;
}

export class ForeignKeys {
  readonly lost: LostKeys;
  /**
   * The slots that other nodes have taken before their keys were loaded, including those whose keys were still waiting
   * to be set aside before the start. Undefined after the first load.
   */
  private lostBeforeLoad: Set<number> | undefined;

  constructor(
    private readonly cluster: Owner,
    saved: SavedConfig,
    private readonly isInSite: boolean,
  ) {
    this.lost = new LostKeys(cluster, saved);
    this.lostBeforeLoad = new Set(slotsOf(saved.lostSlots));
  }

  /** Remembers these lost slots and returns true, if their keys have not been loaded yet. */
  awaitLoad(slots: readonly number[]): boolean {
    for (const slot of slots) this.lostBeforeLoad?.add(slot);
    return this.lostBeforeLoad !== undefined;
  }

  /** Divides the slots of the loaded keys into those that the core must know of, and those to pass to `giveUp`. */
  sortLoaded(): { readonly slotsWithKeys: number[]; readonly lostSlots: number[] } {
    const { node, core, migrations, startFiles } = this.cluster;
    const { engine } = node;
    const slotsWithKeys: number[] = [];
    const lost = this.takeLostSlots();
    // Skip the scan of all slots if there are no keys. It would take a tenth of an empty node's startup time.
    const hasKeys = !engine.isEmpty;
    const trustsLists = this.areSlotsListed && !startFiles.isRestored;
    for (let slot = 0; hasKeys && slot < SLOT_COUNT; slot++) {
      if (engine.slots.countKeys(slot) === 0 || migrations.copies.has(slot) || lost.has(slot))
        continue;
      if (trustsLists && core.queries.slot(slot).owner === "other") continue;
      if (this.isOutdated(slot)) lost.add(slot);
      else slotsWithKeys.push(slot);
    }
    return { slotsWithKeys, lostSlots: [...lost] };
  }

  /** Deletes the keys of slots that another node has taken. The member lists of durable shards protect their own. */
  giveUp(slots: readonly number[]): void {
    if (this.areSlotsListed) this.cluster.slotDeletions.add(slots);
    else this.lost.add(slots);
  }

  /** Removes the keys that an interrupted migration has left, as soon as this primary's list allows it. */
  deleteUnlisted(): void {
    const { node, core, slotDeletions, startFiles } = this.cluster;
    if (!this.areSlotsListed || startFiles.isRestored) return;
    const { queries } = core;
    const slots = Array.from({ length: SLOT_COUNT }, (_, slot) => slot).filter(
      (slot) => queries.ownerOf(slot) !== queries.myId && node.engine.slots.countKeys(slot) > 0,
    );
    slotDeletions.add(slots);
  }

  /** True if the member lists of a site's durable shards say where each slot's keys belong. */
  private get areSlotsListed(): boolean {
    return this.cluster.core.durable?.shards.isDivided === true;
  }

  /** Returns the slots whose keys must be deleted after the load. A replica leaves that to its primary. */
  private takeLostSlots(): Set<number> {
    const { queries } = this.cluster.core;
    const slots = queries.isPrimary ? [...(this.lostBeforeLoad ?? [])] : [];
    const lost = slots.filter((slot) => queries.ownerOf(slot) !== queries.myId);
    this.lostBeforeLoad = undefined;
    this.lost.onLoaded(lost);
    return new Set(lost);
  }

  /**
   * Returns true when the keys that were loaded for this slot are left over from a time when we served it. That holds
   * for a site's primary whose slots have all gone to others, unless an operator has put the files there. Marked as
   * importing, the slot would stop the site's repairs, and `cluster fix` would copy the old keys over the current ones.
   */
  private isOutdated(slot: number): boolean {
    const { core, startFiles } = this.cluster;
    const { queries } = core;
    if (!this.isInSite || !queries.isPrimary || queries.ownSlotCount > 0) return false;
    const { owner, importingFrom } = queries.slot(slot);
    return owner === "other" && importingFrom === null && !isRestore(startFiles.worth.kind);
  }
}

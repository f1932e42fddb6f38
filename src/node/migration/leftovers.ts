/**
 * Deletes keys that an atomic migration has left on a node that does not own their slots, because the node or its
 * primary crashed before deleting them. The node first checks with the slots' owner.
 *
 * If the keys are known to be copies (`copies.ts`), the owner only has to confirm that it serves the slots (CLUSTER
 * SYNCSLOTS SERVED). Other keys may come from an interrupted MIGRATE, and exist nowhere else. They are deleted only if
 * the owner remembers the migration (CLUSTER SYNCSLOTS SETTLED).
 */

import { exportRetryMs, leftoversRetryMs } from "../../base/limits.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { SlotStateRange } from "../../cluster/effects.ts";
import { addSlot, emptySlots, removeSlot, slotNumbers } from "../../cluster/slots/slot-bitmap.ts";
import type { Connect } from "../../resp/link.ts";
import type { Copies } from "./copies.ts";
import { callPeer, lacksSubcommand } from "./peer.ts";
import { busySlots, type SlotJob, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

export class Leftovers {
  /** Not saved: after a restart this node may lack keys, and those elsewhere may be the only ones. */
  private settled: Uint8Array | undefined;
  private isScheduled = false;

  constructor(
    private readonly cluster: SlotOwner,
    private readonly jobs: readonly SlotJob[],
    private readonly copies: Copies,
    private readonly connect: Connect,
  ) {}

  // On the owner.

  /** Our slots whose last move was atomic, whether or not it succeeded. So this node has all their keys. */
  get settledSlots(): number[] {
    return this.settled === undefined ? [] : slotNumbers(this.settled);
  }

  /** Our slots that are not being moved. */
  get servedSlots(): number[] {
    const { queries } = this.cluster.core;
    const busy = busySlots(this.jobs);
    return slotNumbers(queries.claim?.slots ?? emptySlots()).filter(
      (slot) => !busy.has(slot) && queries.slot(slot).migratingTo === null,
    );
  }

  /** Called when an atomic export begins, and when an atomic import has succeeded. */
  settle({ ranges }: SlotJob): void {
    this.settled ??= emptySlots();
    for (const slot of slotsOf(ranges)) {
      const { owner, migratingTo } = this.cluster.core.queries.slot(slot);
      if (owner === "mine" && migratingTo === null) addSlot(this.settled, slot);
    }
  }

  onSlotsChanged(ranges: readonly SlotStateRange[]): void {
    if (this.settled === undefined) return;
    for (const { first, last, owner, migratingTo } of ranges) {
      if (owner === "mine" && migratingTo === null) continue;
      for (let slot = first; slot <= last; slot++) removeSlot(this.settled, slot);
    }
  }

  // On the node that has the keys.

  /** Called after the start and after a failover. Clients that have waited for these come first. */
  deleteSoon(delayMs = exportRetryMs): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.cluster.node.system.after(delayMs, () => {
      this.isScheduled = false;
      this.askOwners("SERVED");
      this.askOwners("SETTLED");
    });
  }

  private foreignKeys(slot: number): number {
    const { queries } = this.cluster.core;
    const isForeign = queries.isPrimary && queries.ownerOf(slot) !== queries.myId;
    return isForeign ? this.cluster.slotDeletions.countKeys(slot) : 0;
  }

  private askOwners(question: "SERVED" | "SETTLED"): void {
    const { node, core } = this.cluster;
    const counts = new Map<number, number>();
    const busy = busySlots(this.jobs);
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (busy.has(slot) || this.copies.has(slot) !== (question === "SERVED")) continue;
      const count = this.foreignKeys(slot);
      if (count > 0) counts.set(slot, count);
    }
    // Copies are asked about until they are gone: their owner may still be ending the job.
    if (question === "SERVED" && counts.size > 0) this.deleteSoon(leftoversRetryMs);
    for (const ownerId of new Set([...counts.keys()].map((slot) => core.queries.ownerOf(slot)))) {
      const owner = core.queries.node(ownerId ?? "");
      if (owner === null) continue;
      callPeer(node, this.connect, owner, ["CLUSTER", "SYNCSLOTS", question], (reply) => {
        if (reply.type === "array") {
          const slots = reply.items.map(({ text }) => Number(text));
          this.delete(
            question === "SERVED" ? slots.filter((slot) => this.copies.has(slot)) : slots,
            counts,
          );
        } else if (!lacksSubcommand(reply)) this.deleteSoon(leftoversRetryMs);
      });
    }
  }

  /** `counts`: the keys of each slot when the owner was asked. Another move may have begun since. */
  private delete(settled: readonly number[], counts: ReadonlyMap<number, number>): void {
    const busy = busySlots(this.jobs);
    const slots = settled.filter(
      (slot) => counts.get(slot) === this.foreignKeys(slot) && !busy.has(slot),
    );
    if (slots.length === 0) return;
    this.cluster.node.log.notice(
      `Deleting the keys that a migration has left in ${slots.length} slots`,
    );
    this.cluster.admin({ kind: "dropSlots", slots });
  }
}

/**
 * Tracks the slots that other nodes own, and in which our keys are only copies. Such keys come from an atomic import
 * that has not succeeded, or are left over from an export whose target has them on disk. Clients do not see them, and
 * they can be deleted (`leftovers.ts`).
 *
 * This knowledge must survive a crash, so the slots are saved in nodes.conf and sent to our replicas (CLUSTER SYNCSLOTS
 * COPIES). That command is not part of the replication stream, because a replica may be a Redis server. Instead the
 * primary repeats it, and a replica forgets slots that are no longer repeated. A lagging replica may still have the
 * keys, or receive them later, so a slot is repeated until all replicas have confirmed the deletion of its keys.
 */

import { copiesRepeatMs, copiesValidMs } from "../../base/limits.ts";
import type { SlotStateRange } from "../../cluster/effects.ts";
import type { ReplicationFacts } from "../../cluster/events.ts";
import { slotRanges, slotSet } from "../../cluster/slots/slot-bitmap.ts";
import type { Connect } from "../../resp/link.ts";
import { callPeer } from "./peer.ts";
import { busySlots, type SlotJob, type SlotRange, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

export class Copies {
  private slots = new Set<number>();
  /** The primary that has named the slots, and when; undefined if they are from our own jobs. */
  private told: { readonly primaryId: string; readonly atMs: number } | undefined;
  private announcedMs = 0;
  /** On a primary: the offset of the replication stream from which on a slot is empty. */
  private readonly emptyFrom = new Map<number, number>();
  /** On a replica: when its link was last down. Its primary may have taken it for failed, and told it nothing. */
  private unlinkedMs = 0;

  constructor(
    private readonly cluster: SlotOwner,
    private readonly jobs: readonly SlotJob[],
    private readonly connect: Connect,
  ) {}

  has(slot: number): boolean {
    // Our former primary may have taken the slot just before it failed. Then we have the only keys.
    return this.slots.has(slot) && this.cluster.core.queries.ownerOf(slot) !== this.told?.primaryId;
  }

  /** Called when an import begins or an export has succeeded, and with the saved slots when the data is loaded. */
  add(ranges: readonly SlotRange[]): void {
    const known = [...this.slots].filter((slot) => this.has(slot));
    this.told = undefined;
    this.emptyFrom.clear();
    this.set([...known, ...this.foreignSlots(ranges)]);
  }

  onTold(primaryId: string, ranges: readonly SlotRange[]): void {
    const { core, node } = this.cluster;
    if (core.queries.primaryId !== primaryId) return;
    this.told = { primaryId, atMs: node.clock.steadyMs() };
    this.set(this.foreignSlots(ranges));
  }

  /** Called when this node follows another primary. */
  clear(): void {
    this.set([]);
  }

  onSlotsChanged(ranges: readonly SlotStateRange[]): void {
    if (this.slots.size === 0) return;
    const { slotDeletions } = this.cluster;
    const left = new Set(this.slots);
    for (const { first, last, owner, importingFrom } of ranges) {
      if (owner === "other" && importingFrom !== null && this.has(first)) {
        // MIGRATE is about to bring the keys of this slot, and must not meet older ones.
        slotDeletions.add([first]);
        slotDeletions.finish(first);
      }
      if (owner === "other" && importingFrom === null) continue;
      for (let slot = first; slot <= last; slot++) left.delete(slot);
    }
    if (left.size < this.slots.size) this.set([...left]);
  }

  cron({ linkUp, lastContactMs }: ReplicationFacts): void {
    if (this.slots.size === 0) return;
    const { core, node } = this.cluster;
    if (!core.queries.isPrimary) {
      if (!linkUp) this.unlinkedMs = node.clock.steadyMs();
      const sinceMs = Math.max(this.told?.atMs ?? 0, this.unlinkedMs);
      if (lastContactMs - sinceMs > copiesValidMs) this.clear();
      return;
    }
    const busy = busySlots(this.jobs);
    const left = [...this.slots].filter(
      (slot) => this.has(slot) && (busy.has(slot) || !this.isGoneEverywhere(slot)),
    );
    const isDue = node.clock.steadyMs() - this.announcedMs >= copiesRepeatMs;
    if (isDue || left.length < this.slots.size) this.set(left);
  }

  private isGoneEverywhere(slot: number): boolean {
    const { core, node } = this.cluster;
    if (node.engine.slots.countKeys(slot) > 0) return false;
    const offset = this.emptyFrom.get(slot) ?? node.replication.updateOffset();
    this.emptyFrom.set(slot, offset);
    return node.replication.countAcknowledged(offset) >= core.queries.replicaCount;
  }

  private foreignSlots(ranges: readonly SlotRange[]): number[] {
    return slotsOf(ranges).filter((slot) => {
      const { owner, importingFrom } = this.cluster.core.queries.slot(slot);
      return owner === "other" && importingFrom === null;
    });
  }

  private set(slots: readonly number[]): void {
    const { core, node } = this.cluster;
    const ranges = core.queries.isPrimary ? slotRanges(slotSet(slots)) : [];
    this.cluster.saveCopiedSlots(ranges);
    if (slots.length === 0 && this.slots.size === 0) return;
    node.engine.slots.hide(slotSet(this.slots), false);
    this.slots = new Set(slots);
    for (const slot of this.emptyFrom.keys())
      if (!this.slots.has(slot)) this.emptyFrom.delete(slot);
    node.engine.slots.hide(slotSet(slots), true);
    this.announcedMs = node.clock.steadyMs();
    const words = [
      "CLUSTER",
      "SYNCSLOTS",
      "COPIES",
      core.queries.myId,
      ...ranges.flat().map(String),
    ];
    for (const replica of core.queries.workingReplicas()) {
      callPeer(node, this.connect, replica, words, () => undefined);
    }
  }
}

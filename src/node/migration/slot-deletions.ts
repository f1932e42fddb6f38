import { latin1 } from "../../base/bytes/bytes.ts";
import { exportRetryMs, slotDeletionMs } from "../../base/limits.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { BareNode } from "../bare-node.ts";

/**
 * Deletes the keys of slots that have moved to other nodes, and writes a DEL for each to the journal (Redis's
 * delKeysInSlot). Redis deletes them all at once; here large numbers of keys are deleted in batches between commands.
 * Clients cannot access them meanwhile, because this node no longer owns the slot. Any remaining keys are deleted at
 * once before the slot can come back, and before this node becomes a replica.
 */
export class SlotDeletions {
  private readonly slots = new Set<number>();
  private scheduled = false;

  /** `deletionOf` can postpone or forbid a deletion, which only a durable shard does. */
  constructor(
    private readonly node: BareNode,
    private readonly deletionOf: (slot: number) => "now" | "later" | "never" = () => "now",
  ) {}

  /** Starts to delete the keys of these slots. */
  add(slots: readonly number[]): void {
    for (const slot of slots) this.slots.add(slot);
    const { engine } = this.node;
    const { hotKeys } = this.node.diagnostics;
    hotKeys.forget(({ key }) => this.slots.has(engine.slots.ofKey(latin1(key))));
    this.slice();
  }

  /**
   * Returns the number of keys in the slot for clients, in one database or in all: 0 while the slot is being deleted.
   */
  countKeys(slot: number, database?: number): number {
    return this.slots.has(slot) ? 0 : this.node.engine.slots.countKeys(slot, database);
  }

  /** Deletes the remaining keys of one slot at once. */
  finish(slot: number): void {
    if (!this.slots.has(slot)) return;
    if (this.deletionOf(slot) !== "now") this.slots.delete(slot);
    else while (this.deleteSome(slot));
  }

  finishRange(first: number, last: number): void {
    for (const slot of [...this.slots]) if (first <= slot && slot <= last) this.finish(slot);
  }

  /** Keeps the keys that are left. */
  cancel(): void {
    this.slots.clear();
  }

  finishAll(): void {
    this.finishRange(0, SLOT_COUNT - 1);
  }

  private slice(): void {
    const { clock, system, pauses } = this.node;
    const endMs = clock.monotonicMs() + slotDeletionMs;
    // CLIENT PAUSE promises that the replication stream stands still.
    const isPaused = pauses.has("client");
    let isHindered = isPaused;
    for (const slot of isPaused ? [] : this.slots) {
      const deletion = this.deletionOf(slot);
      if (deletion === "never") this.slots.delete(slot);
      isHindered ||= deletion === "later";
      if (deletion !== "now") continue;
      while (this.deleteSome(slot)) {
        if (clock.monotonicMs() >= endMs) break;
      }
      if (clock.monotonicMs() >= endMs) break;
    }
    this.node.execution.afterChanges();
    if (this.slots.size === 0 || this.scheduled) return;
    this.scheduled = true;
    const next = (): void => {
      this.scheduled = false;
      this.slice();
    };
    if (isHindered) system.after(exportRetryMs, next);
    else system.soon(next);
  }

  /** Returns false when the slot is empty, or nothing could be deleted. */
  private deleteSome(slot: number): boolean {
    const { engine, clock } = this.node;
    const deleted = engine.slots.deleteKeys(slot, clock.nowMs());
    // This frees space in the journal.
    this.node.journal.take();
    if (deleted > 0 && engine.slots.countKeys(slot) > 0) return true;
    this.slots.delete(slot);
    return false;
  }
}

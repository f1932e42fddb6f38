/**
 * Holds the session of a restore on one primary, and tells it how much memory to keep free for the keys that are still
 * to come.
 */
import { infoNumber } from "../resp/info-fields.ts";
import { type LargeLoad, type Load, RESERVATION_STEP_BYTES } from "./restore-load.ts";
import { reservationOf } from "./restore-memory.ts";
import { ask, type Shard } from "./shards.ts";

/** A server ends a silent session, so the tool opens it again after a pause. */
const REPEAT_MS = 1000;

/** It sends nothing to a server without sessions. */
export class Reservation {
  /** The server's count of evicted keys before the restore. */
  evictedBefore: number;
  private readonly node: Shard["node"];
  private bytes: number;
  private largeKeys = 0;
  private smallKeys = 0;
  private steps = 0;
  private stated = { bytes: 0, atMs: -Infinity };

  constructor(
    { node, info }: Shard,
    private readonly load: Load,
  ) {
    this.node = node;
    this.bytes = reservationOf(load);
    this.evictedBefore = infoNumber(info, "evicted_keys") ?? 0;
  }

  async begin(): Promise<void> {
    if (!this.load.abilities.hasSession) return;
    await this.update();
    const { text } = await ask(this.node, "INFO", "stats");
    this.evictedBefore = infoNumber(text, "evicted_keys") ?? 0;
  }

  noteSmallKeys(count: number): void {
    this.smallKeys += count;
    for (; this.smallKeys >= (this.load.steps[this.steps] ?? Infinity); this.steps++)
      this.bytes -= RESERVATION_STEP_BYTES;
  }

  noteBatch({ key, batches }: LargeLoad): void {
    this.bytes -= key.bytes / batches;
  }

  /** `noted` is the number of its batches that `noteBatch` has got. */
  noteLargeKey({ key, batches }: LargeLoad, noted: number): void {
    this.bytes -= key.bytes * (1 - noted / batches);
    this.largeKeys++;
  }

  /** Call this between two commands. */
  async update(): Promise<void> {
    const { load, stated } = this;
    if (!load.abilities.hasSession) return;
    // The large keys are sorted, so no later one needs more room to work.
    const bytes = Math.ceil(Math.max(0, this.bytes) + (load.large[this.largeKeys]?.workBytes ?? 0));
    const atMs = performance.now();
    if (stated.bytes - bytes < RESERVATION_STEP_BYTES && atMs - stated.atMs < REPEAT_MS) return;
    this.stated = { bytes, atMs };
    await ask(this.node, "CLIENT", "RESTORING", "ON", String(bytes));
  }

  /** Runs some last writes in the session, and ends it. */
  async endAfter(write: () => Promise<void>): Promise<void> {
    if (!this.load.abilities.hasSession) return write();
    await ask(this.node, "CLIENT", "RESTORING", "ON");
    await write().finally(() => ask(this.node, "CLIENT", "RESTORING", "OFF"));
  }
}

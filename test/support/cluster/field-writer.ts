/** A client of a cluster that writes hashes with expiring fields, and later checks each confirmed write. */
import { expect } from "bun:test";
import { hashSlot } from "../clients/hash-slot.ts";
import type { Member } from "../servers/member.ts";
import { until } from "../servers/server.ts";
import { LibraryWriter, PATIENT_MS, PlainPool } from "../workloads/writers.ts";

/** 2100-01-01. */
const farMs = 4_102_444_800_000;

/** Returns hash tags whose slots are below `slotEnd`. */
export function tagsBelow(slotEnd: number, count: number): string[] {
  const tags: string[] = [];
  for (let number = 0; tags.length < count; number++) {
    if (hashSlot(String(number)) < slotEnd) tags.push(`{${number}}`);
  }
  return tags;
}

/** Write number n sets the field n to n, in one of the hashes, with an expiry time of its own. */
export class FieldWriter {
  private readonly writer: LibraryWriter;

  constructor(
    private readonly ports: readonly number[],
    private readonly tags: readonly string[],
  ) {
    const pool = new PlainPool(ports, PATIENT_MS);
    this.writer = new LibraryWriter("fields", PATIENT_MS, {
      set: (_name, number) => {
        const key = this.keyOf(number);
        const atMs = String(farMs + Number(number));
        return pool.call(key, "HSETEX", key, "PXAT", atMs, "FIELDS", "1", number, number);
      },
      close: () => pool.close(),
    });
  }

  /** Every other write goes to a new key, so that keys are created in slots that are moving, too. */
  private keyOf(text: string): string {
    const number = Number(text);
    return `${this.tags[(number >> 1) % this.tags.length]}${number % 2 === 0 ? "" : number}`;
  }

  untilMore(count = 10): Promise<void> {
    const { confirmed, errors } = this.writer;
    const wanted = confirmed.length + count;
    return until(
      () => confirmed.length >= wanted,
      20_000,
      () => `writes; errors: ${[...errors]}`,
    );
  }

  stop(): Promise<void> {
    return this.writer.stop();
  }

  /** Fails with the first lost writes, the times of their confirmation, and the logs of `members`. */
  async expectNoLoss(members: readonly Member[]): Promise<void> {
    const pool = new PlainPool(this.ports, PATIENT_MS);
    const lost: string[] = [];
    for (const { value, atMs } of this.writer.confirmed) {
      const key = this.keyOf(value);
      const found = await pool.call(key, "HGET", key, value);
      const times = await pool.call(key, "HPEXPIRETIME", key, "FIELDS", "1", value);
      if (Bun.deepEquals([found, times], [value, [farMs + Number(value)]])) continue;
      const confirmed = new Date(atMs).toISOString();
      lost.push(`${key} ${value}, confirmed at ${confirmed}, is ${found} until ${times}`);
    }
    await pool.close();
    const logs = members.map(({ kind, port, history }) => `--- ${kind} at ${port}\n${history}`);
    expect(lost.slice(0, 10), [`${lost.length} are lost`, ...logs].join("\n")).toEqual([]);
  }
}

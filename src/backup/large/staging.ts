/**
 * A large value is built under a temporary name, so that no other client uses it before it is complete. The temporary
 * key expires unless the tool keeps renewing it, so an interrupted restore leaves nothing behind.
 */
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import { STAGING_PREFIX } from "../../resp/site-instructions.ts";

export type Words = [string, ...string[]];

export const STAGING_MS = 300_000;

/** Finds temporary names. Each is in the slot of its key, as RENAME requires, and no other restore uses it. */
export class StagingNames {
  private readonly id = crypto.randomUUID();
  private readonly tags = new Map<number, number>();
  private nextTag = 0;

  of(key: string): string {
    const slot = keyHashSlot(key);
    for (; !this.tags.has(slot); this.nextTag++)
      this.tags.set(keyHashSlot(String(this.nextTag)), this.nextTag);
    return `${STAGING_PREFIX}{${this.tags.get(slot)}}${this.id}`;
  }
}

/** These follow each batch. If the key has vanished since the last batch, the first reply is negative. */
export function renewalOf(name: string): Words[] {
  return [
    ["PTTL", name],
    ["PEXPIRE", name, String(STAGING_MS)],
  ];
}

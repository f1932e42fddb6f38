/** Lets one key at a time read a large entry from the site, and bounds the entries that the tool holds while it sends them. */
import type { Key } from "./key.ts";

/** No further entry is read while those in memory, apart from the largest, take this much. */
const heldBytesMax = 4 * 1024 * 1024;

export class LargeReads {
  /** With the size of the key's next entry, in the order of arrival. */
  private readonly waiting = new Map<Key, number>();
  private readonly holders = new Set<Key>();
  private reader: Key | undefined;

  isWaiting(key: Key): boolean {
    return this.waiting.has(key);
  }

  /** Returns the key whose turn it is, if any. */
  get next(): Key | undefined {
    if (this.reader !== undefined || this.waiting.size === 0) return undefined;
    for (const key of this.holders)
      if (key.isGone || key.track.heldBytes === 0) this.holders.delete(key);
    const sizes = [...this.holders].map(({ track }) => track.heldBytes);
    const heldBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    const largest = Math.max(0, ...sizes);
    for (const [key, bytes] of this.waiting) {
      if (key.isGone) this.waiting.delete(key);
      else if (heldBytes + bytes - Math.max(largest, bytes) <= heldBytesMax) return key;
    }
    return undefined;
  }

  enqueue(key: Key, bytes: number): void {
    this.waiting.set(key, bytes);
  }

  /** Returns how many bytes the key may read, if it is its turn. */
  begin(key: Key): number | undefined {
    const bytes = this.waiting.get(key);
    if (bytes === undefined || this.next !== key) return undefined;
    this.waiting.delete(key);
    this.reader = key;
    return bytes;
  }

  end(key: Key): void {
    if (this.reader !== key) return;
    this.reader = undefined;
    this.holders.add(key);
  }
}

/**
 * Limits the memory that the forwarder uses for large stream entries. Only one key at a time may read such an entry
 * from the site, and the total size of those being sent is capped.
 */
import type { Key } from "./key.ts";

/**
 * The limit on the total size of the large entries in memory, not counting the largest one. An entry that would exceed
 * it is not read yet.
 */
const heldBytesMax = 4 * 1024 * 1024;

export class LargeReads {
  /** The keys that are waiting to read a large entry, in order of arrival, each with the size of that entry. */
  private readonly waiting = new Map<Key, number>();
  private readonly holders = new Set<Key>();
  private reader: Key | undefined;

  isWaiting(key: Key): boolean {
    return this.waiting.has(key);
  }

  /** Returns the key that may read its large entry now, if any. */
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

  /**
   * Starts the key's read and returns the number of bytes that it may read. Returns undefined if it is not this key's
   * turn.
   */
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

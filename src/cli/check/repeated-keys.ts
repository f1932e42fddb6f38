/**
 * Finds a key that occurs twice in an RDB file, without holding all keys. In the first pass, a Bloom filter picks out
 * the few keys that may have occurred before. A second pass watches only those.
 */
import type { StoredKey } from "../../backup/file-walk.ts";

type Key = Pick<StoredKey, "database" | "key">;

/** The filter has a fixed part, and grows with the file so that it stays selective. */
const FILTER_BYTES_MIN = 4 * 1024 * 1024;
const FILE_BYTES_PER_FILTER_BYTE = 16;
const FILTER_BYTES_MAX = 64 * 1024 * 1024;
const BITS_PER_KEY = 5;

export class RepeatedKeys {
  private readonly filter: Uint8Array;
  /** For each suspect, whether the second pass has met it. */
  private readonly suspects = new Map<string, boolean>();

  constructor(fileBytes: number) {
    const bytes = FILTER_BYTES_MIN + Math.floor(fileBytes / FILE_BYTES_PER_FILTER_BYTE);
    this.filter = new Uint8Array(Math.min(bytes, FILTER_BYTES_MAX));
  }

  get hasSuspects(): boolean {
    return this.suspects.size > 0;
  }

  /** Takes each key in the first pass. */
  note({ database, key }: Key): void {
    const { filter } = this;
    const first = Bun.hash.xxHash32(key, database);
    const step = Bun.hash.murmur32v3(key, database);
    let isNew = false;
    for (let index = 0; index < BITS_PER_KEY; index++) {
      const bit = (first + index * step) % (filter.length * 8);
      const mask = 1 << (bit & 7);
      isNew ||= (filter[bit >> 3]! & mask) === 0;
      filter[bit >> 3]! |= mask;
    }
    if (!isNew) this.suspects.set(`${database} ${key}`, false);
  }

  /** Takes each key in the second pass. */
  isRepeat({ database, key }: Key): boolean {
    const name = `${database} ${key}`;
    const wasMet = this.suspects.get(name);
    if (wasMet === false) this.suspects.set(name, true);
    return wasMet === true;
  }
}

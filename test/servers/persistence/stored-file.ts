/** A file of `VolatileDisk`: its content in the system's cache, and on disk. */
import type { Prng } from "../../../src/base/prng.ts";

export const blockBytes = 4096;

/** Bytes that grow. */
class Content {
  private buffer = Buffer.alloc(256);
  length = 0;

  get bytes(): Buffer {
    return this.buffer.subarray(0, this.length);
  }

  write(at: number, bytes: Uint8Array): void {
    const end = at + bytes.length;
    if (end > this.buffer.length) {
      const larger = Buffer.alloc(2 * end);
      larger.set(this.bytes);
      this.buffer = larger;
    }
    this.buffer.set(bytes, at);
    this.length = Math.max(this.length, end);
  }

  resize(length: number): void {
    if (length > this.length) this.write(this.length, Buffer.alloc(length - this.length));
    this.buffer.fill(0, length, this.length);
    this.length = length;
  }
}

type DataChange = { readonly at: number; readonly bytes: Uint8Array } | { readonly size: number };

function applyChange(content: Content, change: DataChange): void {
  if ("size" in change) content.resize(change.size);
  else content.write(change.at, change.bytes);
}

export class StoredFile {
  readonly current = new Content();
  private readonly synced = new Content();
  /** Changes since the last sync. */
  private changes: DataChange[] = [];

  /** Number of times that the disk has refused changes. */
  errors = 0;

  constructor(readonly number: number) {}

  change(change: DataChange): void {
    applyChange(this.current, change);
    this.changes.push(change);
  }

  /** Begins a sync. The returned function completes it; later changes are not part of it. */
  beginSync(): () => void {
    const changes = [...this.changes];
    return () => {
      // Another sync may have ended meanwhile.
      for (const change of changes) {
        if (this.changes[0] !== change) continue;
        applyChange(this.synced, change);
        this.changes.shift();
      }
    };
  }

  /** As Linux after an error of the disk: the changes stay in the cache, but no sync will write them. */
  dropChanges(): void {
    this.changes = [];
    this.errors++;
  }

  /** Replaces a range of the cache with what the disk has, and with zeros where it has nothing. */
  dropCachedPages(start: number, length: number): void {
    if (this.changes.length > 0) throw new Error("the file was not synced");
    const cached = this.current.bytes.subarray(start, start + length);
    cached.fill(0).set(this.synced.bytes.subarray(start, start + cached.length));
  }

  /** Leaves each block, and the length, as they were at any time since the last sync. */
  losePowerInAnyOrder(random: Prng): void {
    const { synced, current } = this;
    const versions = [Buffer.from(synced.bytes)];
    for (const change of this.changes) {
      applyChange(synced, change);
      versions.push(Buffer.from(synced.bytes));
    }
    const bytes = Buffer.alloc(random.pick(versions).length);
    for (let at = 0; at < bytes.length; at += blockBytes) {
      const end = Math.min(at + blockBytes, bytes.length);
      bytes.set(random.pick(versions).subarray(at, end), at);
    }
    this.changes = [];
    for (const content of [synced, current]) {
      content.resize(0);
      content.write(0, bytes);
    }
  }

  losePower(random: Prng): void {
    const { synced, changes, current } = this;
    const keptCount = random.below(changes.length + 1);
    for (const change of changes.slice(0, keptCount)) applyChange(synced, change);
    const next = changes[keptCount];
    if (next !== undefined && "at" in next) {
      const blocks = random.below(Math.ceil(next.bytes.length / blockBytes) + 1);
      const end = Math.floor(next.at / blockBytes + blocks) * blockBytes;
      const kept = next.bytes.subarray(0, Math.max(0, end - next.at));
      // A block that is overwritten has either the old or the new content.
      if (kept.length > 0) synced.write(next.at, kept);
    }
    const isExtended = current.length > synced.length && random.chance(0.2);
    if (isExtended) synced.resize(current.length);
    this.changes = [];
    current.resize(0);
    current.write(0, synced.bytes);
  }
}

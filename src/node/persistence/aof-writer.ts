/** Buffers, writes and syncs the current incremental file. Used by `AppendOnly`. */
import { concat, freeBuffer } from "../../base/bytes/bytes.ts";
import { aofDelayMsMax, aofHeldBytesMax, aofSyncPeriodMs } from "../../base/limits.ts";
import type { RunningSum } from "../../persistence/position-sums.ts";
import type { AppendFile } from "./append-files.ts";

/** Small buffered writes are packed into shared blocks. Successive blocks get larger, up to this size. */
const heldBlockBytes = 64 * 1024;
/** While the disk refuses writes, the buffer may be this many times as large, because an overflow costs a rewrite. */
const sharesAfterFailure = 3;

/**
 * The value of `appendfsync`, or "durable" in durable mode. In that mode no reply is sent for bytes that are still
 * buffered, so there is no reason to risk a blocking write while a sync is running.
 */
export type SyncPolicy = "always" | "everysec" | "no" | "durable";

/**
 * Why the writer gave up on its file: an fsync failed, or the disk was full when the write buffer overflowed or a
 * rewrite began.
 */
export type Loss = "sync" | "overflow" | "rewrite";

export interface AofWriterHost {
  readonly policy: SyncPolicy;
  /** False while `no-appendfsync-on-rewrite` forbids syncing. */
  readonly maySync: boolean;
  /** The bytes that may wait for a busy disk on this machine, if that is less than `aofHeldBytesMax`. */
  readonly shareBytes?: number;
  monotonicMs(): number;
  /** Passes all pending journal bytes to the writer, and returns the replication offset at their end. */
  takeOffset(): number;
  /** Called after each write to the file. `isSyncing` is true if a background sync was still running. */
  onWritten(bytes: number, tookMs: number, isSyncing: boolean): void;
  /**
   * Called when everything up to this replication offset is on disk. `waitedMs` is how long the sync blocked this
   * process.
   */
  onSynced(offset: number, waitedMs: number): void;
  /** Called when writing fails for the first time. */
  onFailure(reason: string): void;
  onRecovered(): void;
  /** Called once, when the writer gives up on the file. The file is missing writes and must be rewritten. */
  onLost(cause: Loss, reason: string): void;
  /** Called when bytes had to be written although the disk was still busy with a sync (`aof_delayed_fsync`). */
  onDelayed(): void;
  /** Called when a sync in the background has ended. */
  onFree?(): void;
}

/**
 * Writes the journal to the current incremental file, and syncs it according to `appendfsync`.
 *
 * Writes to a file may block while the kernel is syncing it. New bytes are therefore buffered in memory during a sync,
 * for at most two seconds (as in flushAppendOnlyFile in Redis's aof.c). They are also buffered after a write error,
 * until the disk accepts them.
 *
 *   append -> `held` -> `file` (page cache) -> disk
 *
 * A failed sync is never retried: Linux drops the pages that it could not write, so a second sync would succeed without
 * them. Instead the writer enters the `lost` state, in which it writes nothing more and reports nothing as durable.
 */
export class AofWriter {
  /** Running checksum of everything that is appended. Not set in a site with asynchronous writes. */
  sum: RunningSum | undefined;
  /** The first line of a new file. It is written with the first appended bytes, so that an unused file stays empty. */
  header: Uint8Array | undefined;
  /** The length of the current file that is known to be on disk. */
  syncedBytes: number;
  /**
   * Buffered bytes that are not in the file yet. Each block contains whole commands and is written with a single call.
   */
  private held: { readonly bytes: Uint8Array; length: number }[] = [];
  private heldBytes = 0;
  private heldSinceMs = 0;
  /**
   * The previous incremental file, while it is still being synced. Nothing may be written to the new file until that
   * sync completes.
   */
  private previous: AppendFile | undefined;
  private isSyncing = false;
  /** `changes` counts the writes that need a sync, and `syncedChanges` counts how many of them are on disk. */
  private changes = 0;
  private syncedChanges = 0;
  private syncingChanges = 0;
  private changesBeforeFile = 0;
  private lastSyncMs: number;
  /** The current write error, while the disk rejects the buffered bytes. */
  private writeFailure: string | undefined;
  private lost = false;
  private closed = false;

  /** Whatever the file already contains must be on disk. */
  constructor(
    private file: AppendFile,
    private readonly host: AofWriterHost,
  ) {
    this.lastSyncMs = host.monotonicMs();
    this.syncedBytes = file.length;
  }

  /** Bytes in the current file. */
  get fileBytes(): number {
    return this.file.length;
  }

  get reservedBytes(): number {
    return this.file.reservedBytes;
  }

  /** Adds this filler to the reserved space. Returns false if the disk has not taken all of it. */
  reserve(filler: Uint8Array): boolean {
    return this.file.reserve(filler);
  }

  /** Durably removes the reserved space, if there is any. Blocks. */
  trim(): void {
    if (this.trimFile()) this.hasSynced(this.file.syncNow());
  }

  /** Returns true if the file had reserved space, and now needs a sync. */
  private trimFile(): boolean {
    if (!this.file.reservedBytes) return false;
    this.file.trim();
    return true;
  }

  get lacksRoom(): boolean {
    return this.file.lacksRoom || this.previous?.lacksRoom === true;
  }

  isInPlace(): boolean {
    return this.file.isInPlace();
  }

  get bufferBytes(): number {
    return this.heldBytes;
  }

  /** The position in the current file at which the next appended bytes will land, counting buffered bytes. */
  get endBytes(): number {
    return this.file.length + this.heldBytes + (this.header?.length ?? 0);
  }

  /** True if a sync that covers everything appended so far can start immediately. */
  get isFree(): boolean {
    return !this.isSyncing && this.previous === undefined && this.heldBytes === 0 && !this.lost;
  }

  get hasPendingSync(): boolean {
    return this.isSyncing;
  }

  /** True if something that was appended is not on disk yet, even if its sync has begun. */
  get isDirty(): boolean {
    return this.syncedChanges < this.changes || this.heldBytes > 0 || this.lost;
  }

  /** True if the file will still be dirty when the running sync, if any, has ended. */
  get needsSync(): boolean {
    return this.isSyncing ? this.syncingChanges < this.changes || this.heldBytes > 0 : this.isDirty;
  }

  /**
   * True after a write or sync error, until all buffered bytes have been written. Stays true if the writer is `lost`.
   */
  get hasFailed(): boolean {
    return this.writeFailure !== undefined || this.lost;
  }

  get isLost(): boolean {
    return this.lost;
  }

  /** Appends whole commands. The bytes are valid only during the call. */
  append(commands: Uint8Array): void {
    if (this.lost) return;
    this.sum?.add(commands);
    const bytes = this.header === undefined ? commands : concat([this.header, commands]);
    this.header = undefined;
    const mustWait = this.isSyncing && this.host.policy !== "no";
    if (mustWait || this.previous !== undefined || this.heldBytes > 0) this.hold(bytes);
    else if (!this.write(bytes)) this.hold(bytes);
    if (!this.holdsMoreThan(1) || (!this.hasFailed && this.writeHeld())) return;
    if (this.holdsMoreThan(sharesAfterFailure)) this.lose("overflow", this.writeFailure ?? "");
  }

  private holdsMoreThan(shares: number): boolean {
    if (this.heldBytes === 0) return false;
    const { shareBytes = aofHeldBytesMax } = this.host;
    return this.heldBytes > Math.min(shares * shareBytes, aofHeldBytesMax);
  }

  private hold(bytes: Uint8Array): void {
    if (this.heldBytes === 0) this.heldSinceMs = this.host.monotonicMs();
    let block = this.held.at(-1);
    if (block === undefined || block.length + bytes.length > block.bytes.length) {
      const size = bytes.length > heldBlockBytes / 8 ? bytes.length : heldBlockBytes;
      block = {
        bytes: new Uint8Array(Math.min(size, bytes.length + 2 * (block?.length ?? 0))),
        length: 0,
      };
      this.held.push(block);
    }
    block.bytes.set(bytes, block.length);
    block.length += bytes.length;
    this.heldBytes += bytes.length;
  }

  /** Appends the bytes to the file. Returns false on failure, in which case the file is unchanged. */
  private write(bytes: Uint8Array): boolean {
    const startedMs = this.host.monotonicMs();
    const failure = this.file.append(bytes);
    if (failure !== undefined) {
      this.fail(failure);
      return false;
    }
    this.host.onWritten(bytes.length, this.host.monotonicMs() - startedMs, this.isSyncing);
    this.changes++;
    return true;
  }

  /** Writes the buffered bytes, even if a sync is still running. Returns false if that fails. */
  writeHeld(): boolean {
    if (this.lost) return false;
    if (this.previous !== undefined) {
      if (!this.hasSynced(this.previous.syncNow())) return false;
      this.closePrevious();
    }
    for (let block = this.held[0]; block !== undefined; block = this.held[0]) {
      if (!this.write(block.bytes.subarray(0, block.length))) return false;
      this.held.shift();
      this.heldBytes -= block.length;
      freeBuffer(block.bytes);
    }
    this.recover();
    return true;
  }

  /** Makes everything durable before it returns. Returns false if that fails. */
  syncNow(): boolean {
    const offset = this.host.takeOffset();
    if (!this.writeHeld()) return false;
    if (!this.isDirty) return true;
    const startedMs = this.host.monotonicMs();
    if (!this.hasSynced(this.file.syncNow())) return false;
    this.syncedChanges = this.changes;
    this.syncedBytes = this.file.length;
    this.lastSyncMs = this.host.monotonicMs();
    this.host.onSynced(offset, this.lastSyncMs - startedMs);
    return true;
  }

  /**
   * Makes sure that the first bytes of the current file are on disk. Blocks if they are not. Returns false if that
   * fails.
   */
  syncFileStart(): boolean {
    return this.syncedChanges > this.changesBeforeFile || this.syncNow();
  }

  /** Handles the result of a sync. Returns false if this or an earlier failure has made the file unusable. */
  private hasSynced(failure: string | undefined): boolean {
    if (failure !== undefined) this.lose("sync", failure);
    return !this.lost;
  }

  /** Milliseconds until the next periodic sync is due. */
  get syncInMs(): number {
    return this.lastSyncMs + aofSyncPeriodMs - this.host.monotonicMs();
  }

  /**
   * Called periodically to start the next sync and to write bytes that have been buffered for too long. With `isEarly`,
   * the sync starts even if it is not due yet.
   */
  tick(isEarly = false): void {
    const nowMs = this.host.monotonicMs();
    if (this.heldBytes > 0) {
      const isWaiting = this.isSyncing || this.previous !== undefined;
      if (isWaiting && this.host.policy === "durable") return;
      if (isWaiting && nowMs - this.heldSinceMs < aofDelayMsMax) return;
      if (isWaiting) this.host.onDelayed();
      if (!this.writeHeld()) return;
    }
    const isDue = isEarly || nowMs - this.lastSyncMs >= aofSyncPeriodMs;
    if (this.isDirty && isDue && this.host.policy !== "no") this.startSync();
  }

  /** Makes `onSynced` report the current offset after the next tick, even if nothing is written meanwhile. */
  requestSync(): void {
    this.changes++;
    this.lastSyncMs = Number.NEGATIVE_INFINITY;
  }

  /** Starts a background sync if possible. `done` is called only if the sync starts and succeeds. */
  startSync(done?: () => void): void {
    if (this.isSyncing || this.previous !== undefined || !this.host.maySync) return;
    const offset = this.host.takeOffset();
    // After a failed write, the offset covers bytes that are not in the file, so it must not be reported as synced.
    if (this.hasFailed) return;
    const { changes, file, fileBytes } = this;
    this.isSyncing = true;
    this.syncingChanges = changes;
    this.lastSyncMs = this.host.monotonicMs();
    file.sync((failure) => {
      this.isSyncing = false;
      if (this.closed || !this.hasSynced(failure)) return;
      if (file === this.file) this.syncedBytes = Math.max(this.syncedBytes, fileBytes);
      if (this.heldBytes > 0) this.writeHeld();
      // A blocking `syncNow` may have completed in the meantime and already reported a later offset.
      if (changes > this.syncedChanges) {
        this.syncedChanges = changes;
        this.host.onSynced(offset, 0);
      }
      done?.();
      this.host.onFree?.();
    });
  }

  /**
   * Switches to a new file and returns the length of the old one. The old file is synced before anything is written to
   * the new one, so that a power failure cannot leave a gap between them.
   */
  switchTo(next: AppendFile): number {
    // Bytes that the old file refuses must not go to the new one. It will follow a base file that contains their
    // changes, so a restart would apply them twice.
    const isWhole = (this.heldBytes === 0 && this.previous === undefined) || this.writeHeld();
    if (!isWhole) this.lose("rewrite", this.writeFailure ?? "");
    // Only the last file may end in reserved space.
    if (this.trimFile()) this.changes++;
    const { file, changes } = this;
    this.file = next;
    this.header = undefined;
    this.syncedBytes = 0;
    this.changesBeforeFile = changes;
    if (this.lost || changes === this.syncedChanges) {
      file.close();
      return file.length;
    }
    this.previous = file;
    file.sync((failure) => {
      if (this.previous !== file || !this.hasSynced(failure)) return;
      this.syncedChanges = Math.max(this.syncedChanges, changes);
      this.closePrevious();
      this.writeHeld();
      this.host.onFree?.();
    });
    return file.length;
  }

  private closePrevious(): void {
    this.previous?.close();
    this.previous = undefined;
  }

  /** Makes everything durable if that is possible, and closes the file. */
  close(): void {
    this.syncNow();
    this.trim();
    this.closed = true;
    this.closePrevious();
    this.file.close();
  }

  private fail(reason: string): void {
    if (this.writeFailure !== undefined) return;
    this.writeFailure = reason;
    this.host.onFailure(reason);
  }

  private recover(): void {
    if (this.writeFailure === undefined) return;
    this.writeFailure = undefined;
    this.host.onRecovered();
  }

  private lose(cause: Loss, reason: string): void {
    if (this.lost) return;
    this.lost = true;
    this.held = [];
    this.heldBytes = 0;
    this.host.onLost(cause, reason);
  }
}

import { freeBuffer } from "../../base/bytes/bytes.ts";
import { aofDelayMsMax, aofHeldBytesMax, aofSyncPeriodMs } from "../../base/limits.ts";
import type { RunningSum } from "../../persistence/position-sums.ts";
import type { AppendFile } from "./append-files.ts";

/** Short writes that are held share blocks, which grow to this size. */
const heldBlockBytes = 64 * 1024;

/** `appendfsync`, or the durable mode. There no reply relies on held bytes, so a write that may block is never worth it. */
export type SyncPolicy = "always" | "everysec" | "no" | "durable";

/** A sync has failed, or more writes have waited for a full disk than may be held. */
export type Loss = "sync" | "overflow";

export interface AofWriterHost {
  readonly policy: SyncPolicy;
  /** False while `no-appendfsync-on-rewrite` forbids it. */
  readonly maySync: boolean;
  monotonicMs(): number;
  /** Appends everything written so far, and returns the replication offset after it. */
  takeOffset(): number;
  /** `isSyncing`: the disk was still busy with a sync. */
  onWritten(bytes: number, tookMs: number, isSyncing: boolean): void;
  /** Called when everything up to this offset is on disk. `waitedMs`: how long this process waited for that. */
  onSynced(offset: number, waitedMs: number): void;
  /** Called when writing fails for the first time. */
  onFailure(reason: string): void;
  onRecovered(): void;
  /** Called once, when the file is lost: it lacks writes, and must be rewritten. */
  onLost(cause: Loss, reason: string): void;
  /** Called when bytes had to be written although the disk was still busy with a sync (`aof_delayed_fsync`). */
  onDelayed(): void;
  /** Called when a sync in the background has ended. */
  onFree?(): void;
}

/**
 * Writes the journal to the current incremental file, and makes it durable as `appendfsync` says.
 *
 * While the system syncs a file, writes to it may block. So new bytes are held in memory meanwhile, for at most two
 * seconds (flushAppendOnlyFile in Redis's aof.c). They are also held after an error, until the disk accepts them.
 *
 *   append -> `held` -> `file` (system's cache) -> disk
 *
 * A failed sync is never repeated. Linux has dropped the pages that it could not write, and the next sync would succeed
 * without them. The writer is lost then: it writes nothing more, and reports nothing as durable.
 */
export class AofWriter {
  /** Gets all that is appended. Only in the durable mode. */
  sum: RunningSum | undefined;
  /** Each block has whole commands, and is written with one call. */
  private held: { readonly bytes: Uint8Array; length: number }[] = [];
  private heldBytes = 0;
  private heldSinceMs = 0;
  /** The previous file, until it is durable: nothing may be written to the next one before. */
  private previous: AppendFile | undefined;
  private isSyncing = false;
  /** Counts the changes that need a sync, and those of them that are on disk. */
  private changes = 0;
  private syncedChanges = 0;
  private syncingChanges = 0;
  private changesBeforeFile = 0;
  private lastSyncMs: number;
  /** Why the disk does not accept what is held. */
  private writeFailure: string | undefined;
  private lost = false;
  private closed = false;

  constructor(
    private file: AppendFile,
    private readonly host: AofWriterHost,
  ) {
    this.lastSyncMs = host.monotonicMs();
  }

  /** Bytes in the current file. */
  get fileBytes(): number {
    return this.file.length;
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

  /** Where the next bytes will be in the current file. */
  get endBytes(): number {
    return this.file.length + this.heldBytes;
  }

  /** True if a sync of everything can start now. */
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

  /** True after an error, until the disk has accepted everything. */
  get hasFailed(): boolean {
    return this.writeFailure !== undefined || this.lost;
  }

  get isLost(): boolean {
    return this.lost;
  }

  /** Appends whole commands. The bytes are valid only during the call. */
  append(bytes: Uint8Array): void {
    if (this.lost) return;
    this.sum?.add(bytes);
    const mustWait = this.isSyncing && this.host.policy !== "no";
    if (mustWait || this.previous !== undefined || this.heldBytes > 0) this.hold(bytes);
    else if (!this.write(bytes)) this.hold(bytes);
    if (this.heldBytes <= aofHeldBytesMax || (!this.hasFailed && this.writeHeld())) return;
    this.lose("overflow", this.writeFailure ?? "");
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

  /** Returns false if the file is unchanged. */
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

  /** Writes what is held, even if the system is still syncing. Returns false if the disk does not accept it. */
  private writeHeld(): boolean {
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
    this.lastSyncMs = this.host.monotonicMs();
    this.host.onSynced(offset, this.lastSyncMs - startedMs);
    return true;
  }

  /** Makes sure that the first bytes of the current file are on disk. Blocks if they are not. Returns false if that fails. */
  syncFileStart(): boolean {
    return this.syncedChanges > this.changesBeforeFile || this.syncNow();
  }

  /** Takes the result of a sync. Returns false if the file is lost. */
  private hasSynced(failure: string | undefined): boolean {
    if (failure !== undefined) this.lose("sync", failure);
    return !this.lost;
  }

  /** How long it is until `tick` starts a sync. */
  get syncInMs(): number {
    return this.lastSyncMs + aofSyncPeriodMs - this.host.monotonicMs();
  }

  /** Called regularly: starts the next sync, and writes what was held too long. With `isEarly`, the sync need not be due. */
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

  /** `done` is called only if the sync starts and succeeds. */
  startSync(done?: () => void): void {
    if (this.isSyncing || this.previous !== undefined || !this.host.maySync) return;
    const offset = this.host.takeOffset();
    // The offset must not include what the file lacks.
    if (this.hasFailed) return;
    const { changes } = this;
    this.isSyncing = true;
    this.syncingChanges = changes;
    this.lastSyncMs = this.host.monotonicMs();
    this.file.sync((failure) => {
      this.isSyncing = false;
      if (this.closed || !this.hasSynced(failure)) return;
      if (this.heldBytes > 0) this.writeHeld();
      // `syncNow` may have overtaken this sync.
      if (changes > this.syncedChanges) {
        this.syncedChanges = changes;
        this.host.onSynced(offset, 0);
      }
      done?.();
      this.host.onFree?.();
    });
  }

  /**
   * Continues in another file. The current one is made durable first: after a power failure, the files together must
   * not have a gap. Returns its length.
   */
  switchTo(next: AppendFile): number {
    // If the disk does not accept what is held, it becomes the start of the next file.
    if (this.heldBytes > 0 || this.previous !== undefined) this.writeHeld();
    const { file, changes } = this;
    this.file = next;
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

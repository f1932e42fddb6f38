import { aofDelayMsMax, aofHeldBytesMax, aofSyncPeriodMs } from "../../base/limits.ts";
import type { AppendFile } from "./append-files.ts";

/** `appendfsync` */
export type SyncPolicy = "always" | "everysec" | "no";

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
  /** Called when writing or syncing fails for the first time. */
  onFailure(reason: string): void;
  onRecovered(): void;
  /** Called when more writes wait for a full disk than may be held. They are lost: the file must be rewritten. */
  onLost(): void;
  /** Called when bytes had to be written although the disk was still busy with a sync (`aof_delayed_fsync`). */
  onDelayed(): void;
}

/**
 * Writes the journal to the current incremental file, and makes it durable as `appendfsync` says.
 *
 * While the system syncs a file, writes to it may block. So new bytes are held in memory meanwhile, for at most two
 * seconds (flushAppendOnlyFile in Redis's aof.c). They are also held after an error, until the disk accepts them.
 *
 *   append -> `held` -> `file` (system's cache) -> disk
 */
export class AofWriter {
  private held: Uint8Array[] = [];
  private heldBytes = 0;
  private heldSinceMs = 0;
  /** The previous file, until it is durable: nothing may be written to the next one before. */
  private previous: AppendFile | undefined;
  private isSyncing = false;
  private unsynced = false;
  private lastSyncMs: number;
  private failed = false;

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

  get bufferBytes(): number {
    return this.heldBytes;
  }

  get hasPendingSync(): boolean {
    return this.isSyncing;
  }

  /** True if something written is not durable yet. */
  get isDirty(): boolean {
    return this.unsynced || this.heldBytes > 0;
  }

  /** True if everything that was appended is on disk. */
  get isDurable(): boolean {
    return !this.isDirty && !this.isSyncing && this.previous === undefined;
  }

  /** True after an error, until the disk has accepted everything. */
  get hasFailed(): boolean {
    return this.failed;
  }

  /** Appends whole commands. The bytes are valid only during the call. */
  append(bytes: Uint8Array): void {
    const mustWait = this.isSyncing && this.host.policy !== "no";
    if (mustWait || this.previous !== undefined || this.heldBytes > 0) this.hold(bytes);
    else if (!this.write(bytes)) this.hold(bytes);
    if (this.heldBytes <= aofHeldBytesMax || (!this.failed && this.writeHeld())) return;
    this.held = [];
    this.heldBytes = 0;
    this.host.onLost();
  }

  private hold(bytes: Uint8Array): void {
    if (this.heldBytes === 0) this.heldSinceMs = this.host.monotonicMs();
    this.held.push(bytes.slice());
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
    this.unsynced = true;
    return true;
  }

  /** Writes what is held, even if the system is still syncing. Returns false if the disk does not accept it. */
  private writeHeld(): boolean {
    if (this.previous !== undefined) {
      const failure = this.previous.syncNow();
      if (failure !== undefined) {
        this.fail(failure);
        return false;
      }
      this.closePrevious();
    }
    while (this.held.length > 0) {
      const bytes = this.held[0] as Uint8Array;
      if (!this.write(bytes)) return false;
      this.held.shift();
      this.heldBytes -= bytes.length;
    }
    this.recover();
    return true;
  }

  /** Makes everything durable before it returns. Returns false if that fails. */
  syncNow(): boolean {
    if (!this.writeHeld()) return false;
    if (!this.unsynced) return true;
    const offset = this.host.takeOffset();
    const startedMs = this.host.monotonicMs();
    const failure = this.file.syncNow();
    if (failure !== undefined) {
      this.fail(failure);
      return false;
    }
    this.unsynced = false;
    this.lastSyncMs = this.host.monotonicMs();
    this.recover();
    this.host.onSynced(offset, this.lastSyncMs - startedMs);
    return true;
  }

  /** Called regularly: starts the next sync, and writes what was held too long. */
  tick(): void {
    const nowMs = this.host.monotonicMs();
    if (this.heldBytes > 0) {
      const isWaiting = this.isSyncing || this.previous !== undefined;
      if (isWaiting && nowMs - this.heldSinceMs < aofDelayMsMax) return;
      if (isWaiting) this.host.onDelayed();
      if (!this.writeHeld()) return;
    }
    const isDue = nowMs - this.lastSyncMs >= aofSyncPeriodMs;
    if (this.unsynced && isDue && this.host.policy !== "no") this.startSync(nowMs);
  }

  /** Makes `onSynced` report the current offset after the next tick, even if nothing is written meanwhile. */
  requestSync(): void {
    this.unsynced = true;
    this.lastSyncMs = Number.NEGATIVE_INFINITY;
  }

  private startSync(nowMs: number): void {
    if (this.isSyncing || !this.host.maySync) return;
    const { file } = this;
    const offset = this.host.takeOffset();
    this.isSyncing = true;
    this.unsynced = false;
    this.lastSyncMs = nowMs;
    file.sync((failure) => {
      this.isSyncing = false;
      if (failure !== undefined) {
        this.unsynced = true;
        this.fail(failure);
        return;
      }
      if (this.heldBytes > 0) this.writeHeld();
      else this.recover();
      this.host.onSynced(offset, 0);
    });
  }

  /**
   * Continues in another file. The current one is made durable first: after a power failure, the files together must
   * not have a gap.
   */
  switchTo(next: AppendFile): void {
    // If the disk does not accept what is held, it becomes the start of the next file.
    if (this.heldBytes > 0) this.writeHeld();
    const { file } = this;
    this.file = next;
    if (!this.unsynced && !this.isSyncing) {
      file.close();
      return;
    }
    this.unsynced = false;
    this.previous = file;
    file.sync((failure) => {
      if (this.previous !== file) return;
      if (failure === undefined) {
        this.closePrevious();
        this.writeHeld();
      } else this.fail(failure);
    });
  }

  private closePrevious(): void {
    this.previous?.close();
    this.previous = undefined;
  }

  /** Makes everything durable and closes the file. Returns false if something may be lost. */
  close(): boolean {
    const isSafe = this.syncNow();
    this.closePrevious();
    this.file.close();
    return isSafe;
  }

  private fail(reason: string): void {
    if (this.failed) return;
    this.failed = true;
    this.host.onFailure(reason);
  }

  private recover(): void {
    if (!this.failed || this.heldBytes > 0) return;
    this.failed = false;
    this.host.onRecovered();
  }
}

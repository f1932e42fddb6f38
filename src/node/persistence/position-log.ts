/**
 * Records durable mode's term and offset in the append-only file, and reports when they are on disk. Used by
 * `AppendOnly`.
 */
import type { PositionMarker } from "../../persistence/position-markers.ts";
import { RunningSum } from "../../persistence/position-sums.ts";
import type { AofWriter } from "./aof-writer.ts";
import type { AppendFile } from "./append-files.ts";
import type { ReservedSpace } from "./reserved-space.ts";

/** The callbacks through which the append-only file talks to durable mode. */
export interface PositionOwner {
  /** Called after each load. `marker` is the last position marker in the files, or undefined if they are not intact. */
  onLoaded(marker: PositionMarker | undefined): void;
  /** Flushes all pending writes to the file, and returns the term and offset that they reach. */
  takePosition(): PositionMarker;
  /** Called when this position is on disk: a restart would recover it, or an equivalent position with the same data. */
  onSynced(position: PositionMarker): void;
}

interface Log {
  readonly writer: AofWriter | undefined;
  readonly isCurrent: boolean;
  readonly space: Pick<ReservedSpace, "beforeSync" | "newFormat">;
  annotate(line: Uint8Array): void;
}

/**
 * Implements group commit for durable mode. It syncs the append-only file back to back, and appends a marker with the
 * current term and offset before each sync. Syncs run in the background, so a slow disk blocks nothing else. All writes
 * that arrive during one sync are covered by the next.
 */
export class PositionLog {
  /** The last marker in the current file, and where it ends. */
  private last: (PositionMarker & { readonly end: number }) | undefined;
  /**
   * `fileNumber` increases with each new file. `securedNumber` is the number of the latest file that has a position
   * marker on disk.
   */
  private fileNumber = 0;
  private securedNumber = -1;
  /** Whether `onFree` must call `sync` again. False only while the running sync already covers the latest position. */
  private isSyncOwed = true;

  constructor(
    readonly owner: PositionOwner,
    private readonly log: Log,
  ) {}

  onNewFile(): void {
    const { writer } = this.log;
    if (writer !== undefined) writer.sum = new RunningSum(writer.endBytes);
    this.last = undefined;
    this.fileNumber++;
    this.isSyncOwed = true;
  }

  /**
   * Must be called when the writer finishes a background sync. Starts the next sync, unless the finished one covered
   * everything.
   */
  onFree(): void {
    const isDone = !this.isSyncOwed && this.log.writer?.isDirty === false;
    this.isSyncOwed = true;
    if (!isDone) this.sync();
  }

  /**
   * Marks the current position in the file and starts a sync, as soon as the writer is free. Must be called whenever
   * the position changes.
   */
  sync(): void {
    const { log, fileNumber } = this;
    const { writer } = log;
    this.isSyncOwed = true;
    if (writer?.isFree !== true) return;
    const position = this.writeMarker(writer);
    const report = (): void => {
      this.securedNumber = Math.max(this.securedNumber, fileNumber);
      // Report the position only if a restart would load this file. After a full synchronization, a restart loads the
      // old files until the new ones are complete.
      if (log.writer === writer && log.isCurrent && writer.isInPlace())
        this.owner.onSynced(position);
    };
    if (writer.isDirty) {
      writer.startSync(report);
      this.isSyncOwed = !writer.hasPendingSync;
    } else report();
  }

  /**
   * Ensures that the current file has a position marker on disk, so that earlier files can be deleted. Returns false on
   * failure.
   */
  secure(): boolean {
    const { writer } = this.log;
    if (writer === undefined || this.securedNumber === this.fileNumber) return true;
    this.writeMarker(writer);
    return writer.syncNow();
  }

  /** Appends the last marker, and stops computing checksums. */
  close(): void {
    const { writer } = this.log;
    if (writer === undefined) return;
    this.writeMarker(writer);
    writer.syncNow();
    writer.sum = undefined;
  }

  /**
   * The last position marker, or undefined if a write follows it in the file. The journal must be flushed to the writer
   * first.
   */
  get endMarker(): PositionMarker | undefined {
    return this.last?.end === this.log.writer?.endBytes ? this.last : undefined;
  }

  /** Where the last marker of the current file ends. */
  get markedBytes(): number | undefined {
    return this.last?.end;
  }

  /** Returns the position marker to append after truncating the file to this length. */
  lineAt(length: number): Uint8Array {
    return new RunningSum(length).line(this.owner.takePosition());
  }

  /** Does the same as `secure` with a file that has no writer yet. Returns the reason if that fails. */
  secureNew(file: AppendFile): string | undefined {
    const header = this.log.space.newFormat()?.header;
    const failure = header && file.append(header);
    return failure ?? file.append(this.lineAt(file.length)) ?? file.syncNow();
  }

  /**
   * Appends a position marker if needed, and returns the current position. No marker is written if only pings have
   * advanced the offset, so an idle node does not write to disk.
   */
  private writeMarker(writer: AofWriter): PositionMarker {
    const position = this.owner.takePosition();
    if (this.endMarker?.term === position.term) return position;
    // The checksum is missing if durable mode was turned on after the file was opened.
    writer.sum ??= new RunningSum(writer.endBytes);
    this.log.space.beforeSync();
    this.log.annotate(writer.sum.line(position));
    this.last = { ...position, end: writer.endBytes };
    return position;
  }
}

import type { PositionMark } from "../../persistence/position-marks.ts";
import { RunningSum } from "../../persistence/position-sums.ts";
import type { AofWriter } from "./aof-writer.ts";
import type { AppendFile } from "./append-files.ts";

/** The durable mode, as the append-only file sees it. */
export interface PositionOwner {
  /** Called after each load, with the last mark of the loaded files if these are whole. */
  onLoaded(mark: PositionMark | undefined): void;
  /** Passes all writes so far to the file, and returns their position. */
  takePosition(): PositionMark;
  /** A restart would find this position, or one with the same data. */
  onSynced(position: PositionMark): void;
}

interface Log {
  readonly writer: AofWriter | undefined;
  readonly isCurrent: boolean;
  annotate(line: Uint8Array): void;
}

/**
 * Syncs the append-only file without pause, each time with a mark of its position. Syncs run in the background, so a slow
 * disk stops nothing else. All writes that arrive during one share the next.
 */
export class PositionLog {
  /** The last mark in the current file, and where it ends. */
  private last: (PositionMark & { readonly end: number }) | undefined;
  /** Counts the files, and says which one has a mark on disk. */
  private fileNumber = 0;
  private securedNumber = -1;
  /** False only while a sync is running that will report the latest position by itself. */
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

  /** Must be called when the writer is free again. If the sync that has just ended covers everything, nothing is left to do. */
  onFree(): void {
    const isDone = !this.isSyncOwed && this.log.writer?.isDirty === false;
    this.isSyncOwed = true;
    if (!isDone) this.sync();
  }

  /** Must be called after the position has changed. */
  sync(): void {
    const { log, fileNumber } = this;
    const { writer } = log;
    this.isSyncOwed = true;
    if (writer?.isFree !== true) return;
    const position = this.mark(writer);
    const report = (): void => {
      this.securedNumber = Math.max(this.securedNumber, fileNumber);
      // After a full synchronization, a restart finds the old files until the new ones are complete.
      if (log.writer === writer && log.isCurrent && writer.isInPlace())
        this.owner.onSynced(position);
    };
    if (writer.isDirty) {
      writer.startSync(report);
      this.isSyncOwed = !writer.hasPendingSync;
    } else report();
  }

  /** Makes sure that the current file has a mark on disk, so that earlier ones may go. Returns false if that fails. */
  secure(): boolean {
    const { writer } = this.log;
    if (writer === undefined || this.securedNumber === this.fileNumber) return true;
    this.mark(writer);
    return writer.syncNow();
  }

  /** The last mark, if no write follows it. The journal must have been taken. */
  get endMark(): PositionMark | undefined {
    return this.last?.end === this.log.writer?.endBytes ? this.last : undefined;
  }

  /** Where the last mark of the current file ends. */
  get markedBytes(): number | undefined {
    return this.last?.end;
  }

  /** Returns the mark that a file must end with when it is cut at this length. */
  lineAt(length: number): Uint8Array {
    return new RunningSum(length).line(this.owner.takePosition());
  }

  /** Does the same as `secure` with a file that has no writer yet. Returns the reason if that fails. */
  secureNew(file: AppendFile): string | undefined {
    return file.append(this.lineAt(file.length)) ?? file.syncNow();
  }

  /** Pings change only the offset. They get no mark, so an idle node writes nothing. */
  private mark(writer: AofWriter): PositionMark {
    const position = this.owner.takePosition();
    if (this.endMark?.term === position.term) return position;
    // The mode may have been turned on after the file was opened.
    writer.sum ??= new RunningSum(writer.endBytes);
    this.log.annotate(writer.sum.line(position));
    this.last = { ...position, end: writer.endBytes };
    return position;
  }
}

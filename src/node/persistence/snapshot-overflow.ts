import { snapshotStepBytesMax } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import type { SnapshotFile, SnapshotFiles, SnapshotSource } from "./files.ts";

export interface OverflowDisk {
  readonly files: Pick<SnapshotFiles, "createUnnamed">;
  /** Returns the free disk space that saves and rewrites do not need. */
  readonly spareBytes: () => number;
  readonly log: Pick<Logger, "warning">;
}

/**
 * Queues the output of a snapshot that fits neither its sink nor memory in an unnamed file. The file exists only while
 * it has unread bytes, and is never larger than the snapshot.
 */
export class SnapshotOverflow {
  /** False from a failed `append` until `reset`. Earlier bytes can still be read. */
  isWritable = true;
  private file: SnapshotFile | undefined;
  private source: SnapshotSource | undefined;
  private position = 0;

  constructor(private readonly disk: OverflowDisk) {}

  get isEmpty(): boolean {
    return this.file === undefined;
  }

  /** Appends all of the bytes, or returns false and appends none. */
  append(bytes: Uint8Array): boolean {
    const failure = this.write(bytes);
    if (failure === undefined) return true;
    this.isWritable = false;
    if (this.file?.length === 0) this.close();
    this.disk.log.warning(
      `Cannot write the snapshot for a slow reader to a temporary file: ${failure}. ` +
        "Memory is short, so writes may have to wait for that reader.",
    );
    return false;
  }

  /** Removes and returns the oldest bytes, which are valid until the next call. Returns the reason if that fails. */
  take(): Uint8Array | string {
    const file = this.file!;
    try {
      this.source ??= file.reread();
      const count = Math.min(snapshotStepBytesMax, file.length - this.position);
      const bytes = this.source.read(this.position, count);
      if (bytes.length === 0) return "its temporary file is too short";
      this.position += bytes.length;
      if (this.position === file.length) this.close();
      return bytes;
    } catch (reason) {
      return `its temporary file cannot be read: ${reason}`;
    }
  }

  /** Drops all bytes and prepares for the next snapshot. */
  reset(): void {
    this.close();
    this.isWritable = true;
  }

  private write(bytes: Uint8Array): string | undefined {
    if (this.disk.spareBytes() < bytes.length) return "disk space is low";
    const file = this.file ?? this.disk.files.createUnnamed("overflow");
    if (typeof file === "string") return file;
    this.file = file;
    return file.write(bytes);
  }

  private close(): void {
    if (this.source === undefined) this.file?.discard();
    else this.source.close();
    this.file = undefined;
    this.source = undefined;
    this.position = 0;
  }
}

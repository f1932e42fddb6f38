import type { FileSum } from "../../persistence/file-sum.ts";

/** The file system operations that snapshots need, implemented in `src/io/files/snapshot-files.ts`. */
export interface SnapshotFiles {
  /** Creates a temporary file that can be committed as `destination`. Returns the reason if that fails. */
  create(purpose: string, destination: string): SnapshotFile | string;
  /** Creates a file without a name, which disappears when the process dies. It cannot be committed. */
  createUnnamed(purpose: string): SnapshotFile | string;
  /** Opens a file. Returns the reason if that fails, and undefined if there is no such file. */
  open(path: string): SnapshotSource | string | undefined;
  /** Deletes a file. Does nothing if there is none. */
  remove(path: string): void;
}

/** A temporary file that is being written. */
export interface SnapshotFile {
  /** An optional running checksum, which is updated with every byte written. */
  sum?: FileSum | undefined;
  /** Bytes written so far. */
  readonly length: number;
  /** Returns the reason if writing fails. */
  write(bytes: Uint8Array): string | undefined;
  /**
   * Makes the file durable and gives it its name: fsync, rename, fsync of the directory. Blocks. Returns the reason if
   * that fails.
   */
  commitNow(path: string): string | undefined;
  /** Does the same as `commitNow` without blocking. */
  commit(path: string, done: (failure: string | undefined) => void): void;
  /** Opens the written data for reading from the start. An unnamed file is deleted when the source is closed. */
  reread(): SnapshotSource;
  /** Deletes the file. A `commit` that is in progress fails. */
  discard(): void;
}

/** A file that is being read, or bytes in memory used like one. */
export interface SnapshotSource {
  /** An optional running checksum, which is updated with every byte read. */
  sum?: FileSum | undefined;
  readonly length: number;
  /**
   * Returns up to `max` bytes starting at `position`, or an empty array at the end of the file. The bytes are valid
   * until the next call. Throws on I/O errors.
   */
  read(position: number, max: number): Uint8Array;
  close(): void;
}

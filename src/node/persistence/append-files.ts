import type { FileSum } from "../../persistence/file-sum.ts";

/** The usual size of a page of the cache, and of a block of the file system. */
export const pageBytes = 4096;

/**
 * The file system operations that the append-only log needs, implemented in `src/io/files/append-files.ts`. Paths are
 * relative to the working directory. Functions that can fail return the reason as a string.
 */
export interface AppendFiles {
  /** Creates a directory if there is none. */
  makeDirectory(path: string): string | undefined;
  exists(path: string): boolean;
  /** Returns the names in a directory. */
  list(directory: string): readonly string[] | string;
  /** Returns the file's size in bytes, or -1 if it does not exist. */
  size(path: string): number;
  /** Returns the free bytes on the disk of this directory. */
  room(directory: string): number;
  /** Returns true while deleted files may still occupy space that is about to be freed. */
  isFreeing(): boolean;
  /** Returns true if the file system of this directory is known to sync overwritten data without any metadata. */
  overwritesInPlace(directory: string): boolean;
  /**
   * Opens a file for appending, and creates it if necessary. With `empty`, the file is truncated first. A new file's
   * directory entry becomes durable only at the next `replace` in that directory, which happens when the manifest that
   * lists it is saved.
   */
  openAppend(path: string, empty: boolean): AppendFile | string;
  /** Replaces a text file atomically and durably. `replace` does it without blocking. */
  replaceNow(path: string, text: string): string | undefined;
  replace(path: string, text: string, done: (failure: string | undefined) => void): void;
  /** Syncs these files, which share one directory, and their directory entries. Blocks. */
  syncAll(paths: readonly string[]): string | undefined;
  /**
   * Returns false if the last megabytes of a synced file are only in the page cache, or cannot be read
   * from the disk. Blocks.
   */
  isEndOnDisk(path: string): boolean;
  /** Moves a file durably, also to another file system. */
  rename(from: string, to: string): string | undefined;
  /**
   * Truncates a file to `length`, after durably overwriting its tail with the chunks of `refill`. The old tail is
   * saved in the file `kept`, if the disk has room.
   */
  cut(
    path: string,
    length: number,
    kept: string,
    refill?: Iterable<Uint8Array>,
  ): string | undefined;
  /**
   * Durably replaces everything from position `length` onward with `line`. If this is interrupted, the file is either
   * unchanged or invalid. The old tail is saved in the file `kept`, if one is named and the disk has room.
   */
  replaceEnd(path: string, length: number, line: Uint8Array, kept?: string): string | undefined;
  /** Unlinks a file immediately and frees its contents in the background. Does nothing if the file does not exist. */
  remove(path: string): void;
}

/** A file that is open for appending. */
export interface AppendFile {
  /** An optional running checksum, which is updated with every appended byte. */
  sum?: FileSum | undefined;
  /** Bytes in the file, without the reserved space. */
  readonly length: number;
  /** Bytes of reserved space after `length`, which `append` overwrites. */
  readonly reservedBytes: number;
  /** Adds this filler to the reserved space. Returns false if the disk has not taken all of it. */
  reserve(filler: Uint8Array): boolean;
  /** Removes the reserved space. The next sync makes that durable, or reports that it has failed. */
  trim(): void;
  /** True if the last failed write or sync ran out of space: a full disk, an exceeded quota, or the file size limit. */
  readonly lacksRoom: boolean;
  /**
   * Returns false if another program has deleted, replaced or truncated the file. Writes and syncs do not reveal that,
   * because they still succeed.
   */
  isInPlace(): boolean;
  /**
   * Appends the bytes, which are valid only during the call. A partial write is undone, so the file gets all of them or
   * none.
   */
  append(bytes: Uint8Array): string | undefined;
  /**
   * Makes everything appended so far durable (fdatasync). Blocks. After a failure the system has dropped the bytes that
   * it could not write, so all later syncs fail, too.
   */
  syncNow(): string | undefined;
  /** Like `syncNow`, but runs in the background. */
  sync(done: (failure: string | undefined) => void): void;
  /** Closes the file. The descriptor stays in use until a running `sync` has ended. */
  close(): void;
}

import type { FileSum } from "../../persistence/file-sum.ts";

/**
 * The files of an append-only file, as the node uses them; `src/io/files/append-files.ts` implements them. Paths are relative
 * to the working directory. Functions that can fail return the reason as a text.
 */
export interface AppendFiles {
  /** Creates a directory if there is none. */
  makeDirectory(path: string): string | undefined;
  exists(path: string): boolean;
  /** Returns -1 if there is no such file. */
  size(path: string): number;
  /** Returns the free bytes on the disk of this directory. */
  room(directory: string): number;
  /**
   * Opens a file for appending; with `empty`, deletes what it contains. Creates it if there is none. The name of a new
   * file is durable when the next file in its directory has been replaced: that is the manifest, which names it.
   */
  openAppend(path: string, empty: boolean): AppendFile | string;
  /** Replaces a text file atomically and durably. `replace` does it without blocking. */
  replaceNow(path: string, text: string): string | undefined;
  replace(path: string, text: string, done: (failure: string | undefined) => void): void;
  /** Makes files of one directory durable, with their names. Blocks. */
  syncAll(paths: readonly string[]): string | undefined;
  /** Moves a file durably, also to another file system. */
  rename(from: string, to: string): string | undefined;
  /** Removes the end of a file from `length` on, after writing it to the file `kept`. */
  cut(path: string, length: number, kept: string): string | undefined;
  /**
   * Replaces the end of a file from `length` on by `line`, durably. If that is interrupted, the file is as before, or
   * invalid. The old end is kept as `kept` if there is room.
   */
  replaceEnd(path: string, length: number, line: Uint8Array, kept: string): string | undefined;
  /** Deletes a file: its name at once, its content in the background. Does nothing if there is none. */
  remove(path: string): void;
}

/** A file that only grows. */
export interface AppendFile {
  /** If set, it receives all bytes that are appended. */
  sum?: FileSum | undefined;
  /** Bytes in the file. */
  readonly length: number;
  /** True if the last write or sync that failed did so for lack of room: on the disk, in a quota, or in the file. */
  readonly lacksRoom: boolean;
  /** Returns false if another program has deleted, replaced or cut it. Writes and syncs still succeed then. */
  isInPlace(): boolean;
  /** Appends the bytes, which are valid only during the call. If the disk does not take all, it keeps none. */
  append(bytes: Uint8Array): string | undefined;
  /**
   * Makes everything appended so far durable (fdatasync). Blocks. After a failure the system has dropped the bytes that
   * it could not write, so all later syncs fail, too.
   */
  syncNow(): string | undefined;
  /** Does the same without blocking. */
  sync(done: (failure: string | undefined) => void): void;
  /** Closes the file. The descriptor stays in use until a running `sync` has ended. */
  close(): void;
}

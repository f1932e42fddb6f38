import type { FolderPrint } from "../../cluster/file/nodes-conf.ts";

/** The RDB file, or the append-only file with its manifest. */
export type DataKind = "rdb" | "aof";

export interface DataPrint {
  /** Hexadecimal digits that tell one content from another. nodes.conf has them, so their rule must not change. */
  readonly digest: string;
  /** When the last file was modified, in milliseconds since 1970. */
  readonly modifiedMs: number;
}

/** The files of the data set as wholes; `src/io/files/data-files.ts` implements this. */
export interface DataFiles {
  /** Returns undefined if there are no such files, or if they cannot be read. */
  describe(kind: DataKind): DataPrint | undefined;
  /** Returns only the time of `describe`, and reads no data. */
  modifiedMs(kind: DataKind): number | undefined;
  /**
   * Describes the two parts of the append-only file that still load when they are cut. `end` is the last file; all others
   * must be untouched. `front` is the manifest and the earlier files of commands; an RDB base must be untouched.
   * Returns undefined if there is no folder, or if it cannot be read.
   */
  describeFolder(): Record<"end" | "front", FolderPrint> | undefined;
  /**
   * Keeps the files as `<name>.replaced`, instead of an earlier copy, and logs where they are and `why`. Does nothing
   * if they were kept already.
   */
  keep(why: string): void;
  /** Moves the append-only file to `<name>.before-restore`. Returns the reason if that fails. */
  retireAppendOnly(): string | undefined;
}

import type { FolderStamps } from "../../persistence/file-record.ts";
import type { DataPrint } from "../../persistence/recovery.ts";

/** The RDB file, or the append-only file with its manifest. */
export type DataKind = "rdb" | "aof";

/** The files of the data set as wholes; `src/io/files/data-files.ts` implements this. */
export interface DataFiles {
  /** Returns undefined if there are no such files, or if they cannot be read. */
  describe(kind: DataKind): DataPrint | undefined;
  /** Returns only the time of `describe`, and reads no data. */
  modifiedMs(kind: DataKind): number | undefined;
  /** Returns undefined if the append-only file has no folder, or if that cannot be read. */
  describeFolder(): FolderStamps | undefined;
  /**
   * Keeps the files as `<name>.replaced`, instead of an earlier copy, and logs where they are and `why`. Does nothing
   * if they were kept already.
   */
  keep(why: string): void;
  /** Moves the append-only file to `<name>.before-restore`. Returns the reason if that fails. */
  retireAppendOnly(): string | undefined;
}

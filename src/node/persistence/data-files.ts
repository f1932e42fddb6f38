/** The interface through which a node fingerprints its data files, and sets them aside before they are replaced. */
import type { FolderStamps } from "../../persistence/file-record.ts";
import type { DataPrint } from "../../persistence/recovery.ts";

/** The RDB file, or the append-only file with its manifest. */
export type DataKind = "rdb" | "aof";

/** Operations on the RDB file or the append-only files as a whole, implemented in `src/io/files/data-files.ts`. */
export interface DataFiles {
  /** Returns the digest and modification time of the files, or undefined if they are missing or unreadable. */
  describe(kind: DataKind): DataPrint | undefined;
  /** Returns the same modification time as `describe`, without reading the data. */
  modifiedMs(kind: DataKind): number | undefined;
  /**
   * Returns the timestamps and file sizes of the append-only directory, or undefined if it is missing or unreadable.
   */
  describeFolder(): FolderStamps | undefined;
  /**
   * Preserves the data files as `<name>.replaced`, overwriting any earlier such copy, and logs their location together
   * with `why`. Does nothing if these files have already been preserved.
   */
  keep(why: string): void;
  /** Moves the append-only file to `<name>.before-restore`. Returns the reason if that fails. */
  retireAppendOnly(): string | undefined;
}

/** The interface through which a node fingerprints its data files, and sets them aside before they are replaced. */

import type { FolderStamps } from "../../persistence/file-record.ts";
import type { DataPrint } from "../../persistence/recovery.ts";
import type { AsideRank } from "../../replication/given-up.ts";

/** The RDB file, or the append-only file with its manifest. */
export type DataKind = "rdb" | "aof";

/** Operations on the RDB file or the append-only files as a whole, implemented in `src/io/files/data-files.ts`. */
export interface DataFiles {
  /** True on a node of a site, whose box has a folder for the writes that its nodes give up. */
  readonly setsAside?: boolean;
  /** Returns the digest and modification time of the files, or undefined if they are missing or unreadable. */
  describe(kind: DataKind): DataPrint | undefined;
  /** Returns the same modification time as `describe`, without reading the data. */
  modifiedMs(kind: DataKind): number | undefined;
  /**
   * Returns the timestamps and file sizes of the append-only directory, or undefined if it is missing or unreadable.
   */
  describeFolder(): FolderStamps | undefined;
  /**
   * Preserves the data files in the box's folder or, outside a site, as `<name>.replaced`. Logs their location together
   * with `why`. Does nothing if these files have already been preserved. `isLogGrowing` means that the node will append
   * further commands, which the copy must not get. Returns true only if the files are now in the box's folder.
   */
  keep(why: string, isLogGrowing?: boolean, rank?: AsideRank): boolean;
  /**
   * In a site, repeats the last call of `keep` for files that are to be replaced, if it has failed. Returns true if
   * they may be replaced now.
   */
  keepAgain?(): boolean;
  /** Moves the append-only file to `<name>.before-restore`. Returns the reason if that fails. */
  retireAppendOnly(): string | undefined;
}

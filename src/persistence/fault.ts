/** Describes why a node cannot start from its files. The loaders return these types to the startup code. */

/** Which of a node's files is damaged. "aof-end" means that truncating the last append-only file would repair it. */
export type DamagedPart = "aof" | "aof-end" | "rdb" | "cluster";

/** Why a node cannot start. */
export interface StartFault {
  /** The log lines that explain the failure. */
  readonly lines: readonly string[];
  /**
   * Which file is damaged. Undefined if the cause lies elsewhere, such as a full disk or a lack of memory, in which
   * case the files must be left in place.
   */
  readonly damaged?: DamagedPart | undefined;
}

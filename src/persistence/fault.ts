/** Which of a node's files is damaged. "aof-end": cutting the last append-only file repairs it. */
export type DamagedPart = "aof" | "aof-end" | "rdb" | "cluster";

/** Why a node cannot start. */
export interface StartFault {
  /** For the log. */
  readonly lines: readonly string[];
  /** Undefined if the files are good, as on a full disk or without memory. They must stay then. */
  readonly damaged?: DamagedPart | undefined;
}

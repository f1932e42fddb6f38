import type { LoadProgress } from "./loader.ts";
import type { ReserveState } from "./reserved-space.ts";

/** The RDB and loading statistics that INFO persistence reports. */
export interface PersistenceFacts {
  readonly loading: boolean;
  readonly saving: boolean;
  /** Value of `Stat.Dirty` when the last snapshot was taken. */
  readonly dirtyAtSave: number;
  readonly lastSaveOk: boolean;
  /** Duration of the last snapshot; -1 if there was none. */
  readonly lastSaveSeconds: number;
  /** Duration of the running snapshot so far; -1 if there is none. */
  readonly currentSaveSeconds: number;
  readonly saves: number;
  readonly loadedKeys: number;
  readonly loadedExpired: number;
  /** Progress of the current load. */
  readonly load?: LoadProgress | undefined;
}

/** Facts about the append-only file for INFO persistence. */
export interface AppendOnlyFacts {
  readonly enabled: boolean;
  readonly rewriting: boolean;
  readonly scheduled: boolean;
  /** Duration of the last and of the running rewrite; -1 if there is none. */
  readonly lastRewriteSeconds: number;
  readonly currentRewriteSeconds: number;
  readonly lastRewriteOk: boolean;
  readonly rewrites: number;
  /** Rewrites that have failed since the last successful one. */
  readonly failures: number;
  readonly lastWriteOk: boolean;
  /** True if the first rewrite for the present data has failed, so that no append-only file has that data. */
  readonly isMissing: boolean;
  readonly currentBytes: number;
  /** Total size of the append-only files at the end of the last rewrite, in bytes. */
  readonly baseBytes: number;
  readonly bufferBytes: number;
  readonly pendingSyncs: number;
  readonly delayedSyncs: number;
  readonly preallocation: ReserveState;
  readonly reservedBytes: number;
  /** Progress of loading the append-only file at startup. */
  readonly load: LoadProgress | undefined;
}

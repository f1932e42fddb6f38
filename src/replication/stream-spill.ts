/**
 * Stores a part of the replication stream outside of memory: what slow replicas still need. `StreamFiles` in
 * `src/node/replication/` writes it to temporary files. The stored part is contiguous, and ends where the segments in
 * memory begin.
 */
export interface StreamSpill {
  /** The position of the first stored byte; null if nothing is stored. */
  readonly start: number | null;
  /** Stores the bytes from `position` on, which follow those stored before. Returns false if there is no room. */
  append(position: number, bytes: Uint8Array): boolean;
  /**
   * Returns some of the bytes from `position` on, valid until the next call. Null: they cannot be read any more, and
   * everything stored is lost.
   */
  read(position: number): Uint8Array | null;
  /** Frees the stored bytes before `position`. Some may remain, because only whole files need to be deleted. */
  release(position: number): void;
}

/** Stores nothing. */
export const noSpill: StreamSpill = {
  start: null,
  append: () => false,
  read: () => null,
  release: () => undefined,
};

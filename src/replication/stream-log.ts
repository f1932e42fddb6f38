/**
 * The replication core's interface for reading the stream back from the append-only files. It allows a partial resync
 * from offsets that are no longer in the backlog, even after either side has restarted. `FileStream` in
 * `src/node/persistence/` implements it.
 */
export interface StreamLog {
  /**
   * True if this node's append-only files mirror the replication stream. If false, the node synchronizes with its
   * primary just as Redis does.
   */
  readonly isKept: boolean;
  /**
   * After a crash, the offset after which the loaded writes were not covered by a checksum. A replica must have its
   * primary verify those writes, or fetch them again.
   */
  readonly unverifiedFrom: number | undefined;
  /** The range and checksum of all writes after `unverifiedFrom`, if known. */
  readonly unverifiedSum?: RangeSum | undefined;
  /**
   * Accepts the writes after `unverifiedFrom` as valid data of the shard. Called when this node starts serving as a
   * primary, or when its primary confirms that it has the same bytes.
   */
  acceptUnverified(): void;
  /**
   * Returns where the last write in the files ends and how far they can be rolled back. Undefined unless the files are
   * up to date and mirror the stream.
   */
  reach(): StreamReach | undefined;
  /** Returns true if the files contain the stream from this offset onward. */
  has(offset: number): boolean;
  open(offset: number, until: number): StreamLogReader;
}

export interface RangeSum {
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
}

export interface StreamReach {
  /** The replication offset at which the last write ends. */
  readonly quietFrom: number;
  /** The earliest replication offset to which the files can be rolled back by truncation. */
  readonly cutFrom: number;
}

export interface StreamLogReader {
  /** The offset at which this reader ends and the in-memory backlog takes over. */
  readonly until: number;
  /**
   * Returns the next stream bytes, valid until the next call. Returns "later" if they have not been written to the file
   * yet, and "lost" if they cannot be read.
   */
  read(offset: number): Uint8Array | "later" | "lost";
  close(): void;
}

export const noLog: StreamLog = {
  isKept: false,
  unverifiedFrom: undefined,
  acceptUnverified: () => undefined,
  reach: () => undefined,
  has: () => false,
  open: (_, until) => ({ until, read: () => "lost", close: () => undefined }),
};

/**
 * The append-only files as a record of the replication stream. They let a replica continue where memory no longer
 * reaches, also after a restart of either side. `FileStream` in `src/node/persistence/` implements it.
 */
export interface StreamLog {
  /** False: this node keeps no such record, and talks to its primary as Redis does. */
  readonly isKept: boolean;
  /** After a crash: the offset from which on the loaded writes had no checksum. A replica must verify or fetch them. */
  readonly unverifiedFrom: number | undefined;
  /** The checksum of all those writes, if it is known. */
  readonly unverifiedSum?: RangeSum | undefined;
  /** Called when this node serves as a primary, or its primary has the same bytes. From then on, those writes are the data of its shard. */
  acceptUnverified(): void;
  /** Undefined unless the files have the present data, as a record. */
  reach(): StreamReach | undefined;
  /** Returns true if they have the stream from this offset on. */
  has(offset: number): boolean;
  open(offset: number, until: number): StreamLogReader;
}

export interface RangeSum {
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
}

export interface StreamReach {
  /** The last write ends here. */
  readonly quietFrom: number;
  /** The files can be cut back to this offset, or to any later one. */
  readonly cutFrom: number;
}

export interface StreamLogReader {
  /** From this offset on, the stream comes from memory. */
  readonly until: number;
  /** Returns some bytes, valid until the next call. "later": they have not reached the file yet. */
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

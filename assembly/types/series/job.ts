/**
 * The state of a time series query, which may span several time slices (`LongCommand`). `search.ts` describes its
 * stages.
 *
 * The first phase of a query produces a partial result (a "part") with one record per series, and the second phase
 * turns it into the reply. Nodes send parts to each other, so this is a wire format, versioned by `partVersion`.
 *
 *   record   u32 rows, Name key, Name labels, rows of { i64 time, an f64 for each aggregator }
 */

import { Encoding, ValueType } from "../../abi";
import { ClientState } from "../../base/client";
import { ByteStream, dropLostReply, loseReply, replyLost } from "../../base/frame";
import { LongCommand } from "../../base/long-command";
import { alloc, canAllocate, free } from "../../base/memory";
import { memoryMax } from "../../base/pages";
import { discardValue } from "../../keyspace/lazy-free";
import { replyError } from "../../protocol/reply";
import { Name } from "../../structures/series/names";
import { Series } from "../../structures/series/series";
import { Summary } from "../../structures/series/summary";

export enum Stage {
  Measure = 0,
  BeginSeries = 1,
  Evaluate = 2,
  Order = 3,
  NextRecord = 4,
  Reduce = 5,
  Rows = 6,
  Done = 7,
}

enum Buffer {
  Pinned = 0,
  Part = 1,
  Records = 2,
  Members = 3,
  Cursors = 4,
  Reduced = 5,
  Text = 6,
  MissedSlots = 7,
  LeavingSlots = 8,
  Count = 9,
}

@unmanaged
export class Record {
  rows: u32;

  @inline static at(ptr: usize): Record {
    return changetype<Record>(ptr);
  }
  @inline get key(): Name {
    return Name.at(changetype<usize>(this) + offsetof<Record>());
  }
  @inline get labels(): Name {
    return this.key.next;
  }
  @inline get firstRow(): usize {
    return this.labels.end;
  }
}

/** A series of which the job is a user. */
@unmanaged
export class Pin {
  /** With LATEST, the sample of its open bucket; the time is -1 if there is none. */
  time: i64;
  value: f64;
  series: Series;
}

const JOB_BYTES: u32 =
  offsetof<Job>() + offsetof<Summary>() + Buffer.Count * offsetof<ByteStream>();

/* A `Summary` and the buffers follow. */
@unmanaged
export class Job {
  /** The range in the current series, and what is left of it. */
  earliest: i64;
  latest: i64;
  restFrom: i64;
  restTo: i64;
  /** Where the current bucket begins, or `NO_BUCKET`. */
  bucket: i64;
  /**
   * The number that follows the current run of NaNs, in the direction of the query. The value is NaN if none follows.
   */
  nextTime: i64;
  nextValue: f64;
  /** Whether the search for that number is still running. It continues at `nextTime`. */
  isLookingAhead: bool;
  /** The rows, and their bytes in the reply, that the series before the offset `measured` in `pinned` will give. */
  expectedRows: f64;
  expectedText: f64;
  expectedEmptyRows: f64;
  /** The empty buckets in the gaps that the walk has reached, and the bucket and record at which the last gap ends. */
  gapRows: f64;
  gapEnd: i64;
  gapRecord: usize;
  measured: usize;
  stage: Stage;
  /** Its part is that of all shards. */
  isAdopted: bool;
  /** Offsets: of the current series in `pinned`, and of the current record in `part`. */
  series: usize;
  record: usize;
  /** The rows that are still to be replied. */
  row: usize;
  rowsEnd: usize;
  /** The record before the current one, and the number of entries in `text`. */
  previous: usize;
  entries: u32;

  @inline get summary(): Summary {
    return Summary.at(changetype<usize>(this) + offsetof<Job>());
  }
  @inline buffer(index: u32): ByteStream {
    const first = changetype<usize>(this) + offsetof<Job>() + offsetof<Summary>();
    return changetype<ByteStream>(first + index * offsetof<ByteStream>());
  }
  /** A `Pin` for each series that may match, as it was when the query began. */
  @inline get pinned(): ByteStream {
    return this.buffer(Buffer.Pinned);
  }
  @inline get pin(): Pin {
    return changetype<Pin>(this.pinned.base + this.series);
  }
  @inline get part(): ByteStream {
    return this.buffer(Buffer.Part);
  }
  /** A heap of the records that are still to be replied. */
  @inline get records(): ByteStream {
    return this.buffer(Buffer.Records);
  }
  /** Of the current group: its records, a heap of their next rows, and its own rows. */
  @inline get members(): ByteStream {
    return this.buffer(Buffer.Members);
  }
  @inline get cursors(): ByteStream {
    return this.buffer(Buffer.Cursors);
  }
  @inline get reduced(): ByteStream {
    return this.buffer(Buffer.Reduced);
  }
  /** The reply so far, without its first line. */
  @inline get text(): ByteStream {
    return this.buffer(Buffer.Text);
  }
  /** For the node that has asked for the part, a u16 each: see `coverage.ts`. */
  @inline get missedSlots(): ByteStream {
    return this.buffer(Buffer.MissedSlots);
  }
  @inline get leavingSlots(): ByteStream {
    return this.buffer(Buffer.LeavingSlots);
  }
}

/** What the current slice may still do. A sample that is read counts 1. */
export class Work {
  static left: i32 = 0;

  /** Decoding a chunk is work even if few of its samples are wanted. */
  static spendOnDecoding(series: Series): void {
    Work.left -= <i32>min<i64>(series.count, 512);
  }
}

/** Returns the address of a new job for the client; 0 when memory is short. */
export function beginJob(client: ClientState): usize {
  dropJob(client);
  if (!canAllocate(JOB_BYTES)) return 0;
  client.job = alloc(JOB_BYTES);
  memory.fill(client.job, 0, JOB_BYTES);
  return client.job;
}

export function dropJob(client: ClientState): void {
  if (client.job == 0) return;
  const job = changetype<Job>(client.job);
  while (job.series < job.pinned.length) unpin(job);
  for (let index: u32 = 0; index < <u32>Buffer.Count; index++) release(job.buffer(index));
  free(client.job);
  client.job = 0;
}

/** Ends the use of the current series. */
export function unpin(job: Job): void {
  endUse(job.pin.series);
  job.series += offsetof<Pin>();
}

export function endUse(series: Series): void {
  if (series.users > 1) series.release();
  else discardValue(ValueType.Series, Encoding.Series, series.ptr);
}

export function release(buffer: ByteStream): void {
  LongCommand.heldBytes -= buffer.capacity;
  free(buffer.base);
  buffer.base = buffer.length = buffer.capacity = 0;
}

/** All queries together get a quarter of the memory. */
export function heldBytesMax(): f64 {
  return memoryMax() / 4;
}

export const RESULTS_TOO_LARGE =
  "OOM the result needs more memory than is left for queries. Use a shorter range, longer buckets or COUNT";

/** The error of the query that was given up in the current slice. */
let failure: string = "";

/** Ends the query with this error. Returns false. */
export function giveUp(error: string): bool {
  if (replyLost) return false;
  failure = error;
  return loseReply(false);
}

/** Replies the error of `giveUp`, if it was called. */
export function replyFailure(): void {
  if (failure.length == 0) return;
  if (dropLostReply()) replyError(failure);
  else loseReply(false);
  failure = "";
}

/** Makes a buffer longer, and returns the address of the new bytes. Returns 0 beyond `heldBytesMax`. */
function tryToExtend(buffer: ByteStream, bytes: usize): usize {
  const before = buffer.capacity;
  if (bytes > before - buffer.length) {
    const added = <f64>buffer.length + 2 * <f64>bytes;
    if (<f64>LongCommand.heldBytes + added > heldBytesMax() || !buffer.reserve(bytes)) return 0;
    LongCommand.heldBytes += buffer.capacity - before;
  }
  buffer.length += bytes;
  return buffer.base + buffer.length - bytes;
}

/** As `tryToExtend`. If it returns 0, the reply is lost, and the slice ends. */
export function extend(buffer: ByteStream, bytes: usize): usize {
  const at = tryToExtend(buffer, bytes);
  if (at != 0) return at;
  giveUp(RESULTS_TOO_LARGE);
  Work.left = 0;
  return 0;
}

/**
 * Lets the client's next command reply from the parts of all shards, which the host writes to the returned address.
 * Returns 0 when memory is short.
 */
export function adoptParts(ptr: usize, bytes: u32): usize {
  const client = ClientState.at(ptr);
  const job = changetype<Job>(beginJob(client));
  if (client.job == 0) return 0;
  job.stage = Stage.Order;
  job.isAdopted = true;
  const at = tryToExtend(job.part, max<u32>(bytes, 1));
  job.part.length = bytes;
  if (at == 0) dropJob(client);
  return at;
}

/**
 * TS.RANGE, TS.MRANGE, their reverse forms, TS.MGET and TS.QUERYINDEX.
 *
 * A query first takes a reference to every series that may match, in one step. It therefore sees the data of that
 * moment, although the following stages run in time slices between other clients' commands. They build an intermediate
 * result, called a "part":
 *
 *   Measure                           a reply that cannot fit is refused (`reply-size.ts`)
 *   BeginSeries, Evaluate             the rows of each matching series go into the part (`evaluate.ts`)
 *   Order, NextRecord, Reduce, Rows   the part becomes the reply (`results.ts`)
 *
 * In a cluster, each shard runs the stages up to Evaluate. The node that received the query then runs the remaining
 * stages on the parts of all shards (`coverage.ts`).
 */
import { ClientFlag, Region } from "../../abi";
import { ClientState } from "../../base/client";
import {
  client,
  clientFlags,
  dropReply,
  ensureLongReplySpace,
  loseReply,
  replyAt,
  replyLost,
  replyMark,
  replyRoom,
  setReplyAt,
} from "../../base/frame";
import { LongCommand } from "../../base/long-command";
import { Entry } from "../../keyspace/entry";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyArray, replyOutOfMemory, replySet } from "../../protocol/reply";
import { putSample } from "../../structures/series/change";
import { SAMPLE, SAMPLES_MAX } from "../../structures/series/chunk";
import { NAME_HEADER, Name } from "../../structures/series/names";
import { Registry } from "../../structures/series/registry";
import { hasRoom, Series } from "../../structures/series/series";
import { findSeries, refuse, seriesOf } from "./common";
import { beginPart, isCovered, mayAnswer, replyPart } from "./coverage";
import { addRow, beginRange, continueRange } from "./evaluate";
import { matchesFilters, mayMatchLists, prepareFilters } from "./filter";
import { newestSample, openSample } from "./inspect";
import {
  beginJob,
  dropJob,
  endUse,
  extend,
  Job,
  Pin,
  Record,
  release,
  replyFailure,
  Stage,
  unpin,
  Work,
} from "./job";
import { seriesNamed } from "./links";
import { parseQuery, Query, QueryKind } from "./query";
import { replyEntries } from "./replies";
import { expectRowsOf, isSizePredictable } from "./reply-size";
import { addRecord, continueRows, nextRecord, RECORD_WORK, recordEnd, reduce } from "./results";

/** About a millisecond. */
const SLICE_WORK: i32 = 50_000;

export function search(
  kind: QueryKind,
  isReverse: bool,
  mayRead: (key: usize, length: u32) => bool,
): void {
  const state = ClientState.at(client);
  if (!parseQuery(kind, isReverse) || (state.job == 0 && !begin(state))) return finish(state);
  const job = changetype<Job>(state.job);
  const last = Query.isPart ? Stage.Order : Stage.Done;
  do {
    Work.left = SLICE_WORK;
    while (job.stage < last && Work.left > 0 && !replyLost) {
      if (!step(job, mayRead)) return finish(state);
    }
    keepText(job);
    if (job.stage >= last || replyLost) break;
    LongCommand.unfinished = mayPause();
  } while (!LongCommand.unfinished);
  if (LongCommand.unfinished) return;
  if (!replyLost) replyAll(job);
  finish(state);
}

function finish(state: ClientState): void {
  replyFailure();
  dropJob(state);
}

/** A client that caches the reply must not get the invalidation before it. */
function mayPause(): bool {
  if (Query.kind == QueryKind.Range && (clientFlags & ClientFlag.Tracking) != 0) return false;
  return (clientFlags & (ClientFlag.Executing | ClientFlag.Internal)) == 0;
}

/** Returns false after an error reply, and when the parts of other shards are needed. */
function begin(state: ClientState): bool {
  const isOfKey = Query.kind == QueryKind.Range;
  if (!isOfKey && !mayAnswer(Query.isPart)) return false;
  const e = isOfKey ? findSeries(1, false) : 0;
  if (isOfKey && e == 0) return false;
  const job = changetype<Job>(beginJob(state));
  if (state.job == 0) {
    replyOutOfMemory();
    return false;
  }
  if (Query.isPart && !beginPart(job)) return false;
  if (isOfKey) pin(job, seriesOf(e));
  else pinCandidates(job);
  return true;
}

function pinCandidates(job: Job): void {
  const bits = prepareFilters(Query.firstFilter, Query.endFilter);
  const count = Registry.count;
  for (let index: u32 = 0; index < count && !replyLost; index++) {
    if ((Registry.bitsAt(index) & bits) != bits || !mayMatchLists(Registry.bitsAt(index))) continue;
    const series = Series.at(Registry.seriesAt(index));
    const e = seriesNamed(currentDatabase(), series.key, false);
    if (e == 0 || Entry.pointer(e) != series.ptr) continue;
    if (!Query.isPart || isCovered(series.key)) pin(job, series);
  }
}

function pin(job: Job, series: Series): void {
  const cell = extend(job.pinned, offsetof<Pin>());
  if (cell == 0) return;
  const open: usize = Query.showsOpen ? openSample(currentDatabase(), series) : 0;
  const added = changetype<Pin>(cell);
  added.time = -1;
  if (open != 0) memory.copy(cell, open, SAMPLE);
  added.series = series;
  series.users++;
}

/** Lets the job read a copy of the current series that has the open bucket, too. Returns false when memory is short. */
function addOpenSample(current: Pin): bool {
  const series = current.series;
  if (!hasRoom(series.changeBytes, series.ownBytes + Registry.growthBytes(1)))
    return loseReply(false);
  current.series = series.copy();
  putSample(current.series, current.time, current.value);
  Work.left -= <i32>(series.chunkCount + SAMPLES_MAX * 4);
  endUse(series);
  return true;
}

/** Returns false after an error reply. */
function step(job: Job, mayRead: (key: usize, length: u32) => bool): bool {
  switch (job.stage) {
    case Stage.Measure:
      measureSeries(job, mayRead);
      break;
    case Stage.BeginSeries:
      beginSeries(job, mayRead);
      break;
    case Stage.Evaluate:
      if (!continueRange(job, job.pin.series)) break;
      unpin(job);
      job.stage = Stage.BeginSeries;
      break;
    case Stage.Order:
      return orderRecord(job, mayRead);
    case Stage.NextRecord:
      nextRecord(job);
      break;
    case Stage.Reduce:
      reduce(job);
      break;
    case Stage.Rows:
      continueRows(job);
      break;
    case Stage.Done:
      break;
    default:
      unreachable();
  }
  return true;
}

function isWanted(series: Series, mayRead: (key: usize, length: u32) => bool): bool {
  Work.left -= RECORD_WORK + <i32>(Query.filterBytes >> 3);
  if (Query.kind == QueryKind.Range) return true;
  return (
    matchesFilters(series.labels, Query.firstFilter, Query.endFilter) &&
    mayRead(series.key.bytes, series.key.length)
  );
}

function measureSeries(job: Job, mayRead: (key: usize, length: u32) => bool): void {
  if (job.measured == job.pinned.length || Query.kind > QueryKind.MRange || !isSizePredictable()) {
    job.stage = Stage.BeginSeries;
    return;
  }
  const current = changetype<Pin>(job.pinned.base + job.measured);
  job.measured += offsetof<Pin>();
  // The open bucket that LATEST adds can push older samples out of the retention.
  const mayShrink = current.time >= 0 && current.series.retention != 0;
  // Measuring a series of a few samples would take as long as reading it.
  const isTiny = Query.length == 0 && current.series.count < 64;
  Work.left--;
  if (!mayShrink && !isTiny && isWanted(current.series, mayRead)) expectRowsOf(job, current.series);
}

function beginSeries(job: Job, mayRead: (key: usize, length: u32) => bool): void {
  if (job.series == job.pinned.length) {
    job.record = 0;
    job.stage = Stage.Order;
    return;
  }
  const series = job.pin.series;
  const key = series.key;
  if (!isWanted(series, mayRead)) return unpin(job);
  const needsLabels = Query.withLabels || Query.firstSelected != 0 || Query.groupLabel != 0;
  const labelsLength = needsLabels ? series.labels.length : 0;
  job.record = job.part.length;
  const ptr = extend(job.part, offsetof<Record>() + key.size + NAME_HEADER + labelsLength);
  if (ptr == 0) return;
  const record = Record.at(ptr);
  record.rows = 0;
  Name.write(
    Name.write(record.key.ptr, key.bytes, key.length).end,
    series.labels.bytes,
    labelsLength,
  );
  if (Query.kind <= QueryKind.MRange) {
    if (job.pin.time >= 0 && !addOpenSample(job.pin)) return;
    beginRange(job, job.pin.series);
    job.stage = Stage.Evaluate;
    return;
  }
  let newest: usize = 0;
  if (Query.kind == QueryKind.MGet)
    newest = job.pin.time >= 0 ? changetype<usize>(job.pin) : newestSample(series);
  const row: usize = newest == 0 ? 0 : addRow(job);
  if (row != 0) memory.copy(row, newest, SAMPLE);
  unpin(job);
}

function orderRecord(job: Job, mayRead: (key: usize, length: u32) => bool): bool {
  const part = job.part;
  if (job.record == part.length) {
    job.stage = Stage.NextRecord;
    return true;
  }
  const ptr = part.base + job.record;
  const end = recordEnd(ptr, part.base + part.length);
  if (end == 0) return refuse("another shard has sent an invalid part of the answer");
  const key = Record.at(ptr).key;
  if (Query.kind == QueryKind.Range || mayRead(key.bytes, key.length)) addRecord(job, ptr);
  job.record = end - part.base;
  Work.left -= RECORD_WORK;
  return true;
}

/**
 * Moves what this slice has replied to the job, because other clients need the region. Applies the limits of replies.
 */
function keepText(job: Job): void {
  const length = replyAt - replyMark;
  if (replyLost) return;
  // A row takes at least a quarter as many bytes in the reply as in the part. A group may have far fewer rows than its
  // part.
  const least = max(job.text.length + length, Query.groupLabel == 0 ? job.part.length >> 2 : 0);
  const start = replyMark;
  dropReply();
  if (least > <usize>Region.FlushAt && least > replyRoom()) loseReply(true);
  else if (length > 0) {
    const at = extend(job.text, length);
    if (at != 0) memory.copy(at, start, length);
  }
}

function replyAll(job: Job): void {
  if (Query.isPart) return replyPart(job);
  release(job.part);
  if (Query.kind == QueryKind.Range) replyArray(job.entries);
  else if (Query.kind == QueryKind.Index) replySet(job.entries);
  else replyEntries(job.entries);
  if (!ensureLongReplySpace(job.text.length)) return;
  memory.copy(replyAt, job.text.base, job.text.length);
  setReplyAt(replyAt + job.text.length);
}

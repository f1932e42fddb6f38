/**
 * The second phase of a time series query: sorts the per-series results, applies GROUPBY and REDUCE, and writes the
 * reply.
 */
import { copyBytes, writeText } from "../../base/bytes";
import { Arg, replyLost, resp3 } from "../../base/frame";
import {
  replyArray,
  replyBulk,
  replyBulkSpace,
  replyBulkText,
  replyMap,
  replyNull,
} from "../../protocol/reply";
import { SAMPLE, Sample } from "../../structures/series/chunk";
import { areLabels, findLabel, NAME_HEADER, Name } from "../../structures/series/names";
import { Aggregator, isVariance } from "../../structures/series/summary";
import { aggregatorWord, word } from "./common";
import { pop, push, sink } from "./heap";
import { extend, Job, Record, Stage, Work } from "./job";
import { Query, QueryKind } from "./query";
import { beginPair, replyEntries, replyLabels, replyName, replyRow } from "./replies";

/** The work of writing a record's head, and one value. */
export const RECORD_WORK: i32 = 32;
const VALUE_WORK: i32 = 8;

/**
 * Returns the end of the record at `ptr`; 0 unless it is valid and ends before `end`. Another node may have sent it.
 */
export function recordEnd(ptr: usize, end: usize): usize {
  const record = Record.at(ptr);
  if (end - ptr < offsetof<Record>() || !isNameWithin(record.key, end)) return 0;
  if (!isNameWithin(record.labels, end) || !areLabels(record.labels)) return 0;
  if (Query.kind == QueryKind.MGet && record.rows > 1) return 0;
  return (end - record.firstRow) / Query.rowBytes >= record.rows ? rowsEnd(record) : 0;
}

function isNameWithin(name: Name, end: usize): bool {
  return end - name.ptr >= NAME_HEADER && end - name.bytes >= name.length;
}

function rowsEnd(record: Record): usize {
  return record.firstRow + record.rows * Query.rowBytes;
}

/** Returns the record's value of the label by which it is grouped; 0 if it has none. */
function groupOf(record: usize): usize {
  return findLabel(
    Record.at(record).labels,
    Arg.ptr(Query.groupLabel),
    Arg.length(Query.groupLabel),
  );
}

function compareGroups(a: usize, b: usize): i32 {
  return Query.groupLabel == 0 ? 0 : Name.at(groupOf(a)).compare(Name.at(groupOf(b)));
}

/**
 * Of two records of a key, the earlier one counts. It is from the source of a migration, whose target may have an old
 * copy.
 */
function isRecordBefore(a: usize, b: usize): bool {
  let order = compareGroups(a, b);
  if (order == 0) order = Record.at(a).key.compare(Record.at(b).key);
  return order == 0 ? a < b : order < 0;
}

export function addRecord(job: Job, record: usize): void {
  if (Query.groupLabel == 0 || groupOf(record) != 0) push(job.records, record, 0, isRecordBefore);
}

/** Takes the next record. A key that was migrated during the query may have two. */
export function nextRecord(job: Job): void {
  const records = job.records;
  const ptr: usize = records.length == 0 ? 0 : load<usize>(records.base);
  Work.left -= RECORD_WORK;
  if (job.members.length > 0 && (ptr == 0 || compareGroups(ptr, job.previous) != 0))
    job.stage = Stage.Reduce;
  else if (ptr == 0) job.stage = Stage.Done;
  else {
    pop(records, isRecordBefore);
    const record = Record.at(ptr);
    if (job.previous != 0 && Record.at(job.previous).key.equals(record.key)) return;
    job.previous = ptr;
    if (Query.groupLabel == 0) return beginEntry(job, record);
    const cell = extend(job.members, sizeof<usize>());
    if (cell != 0) store<usize>(cell, ptr);
    if (record.rows > 0) push(job.cursors, record.firstRow, rowsEnd(record), isRowBefore);
  }
}

/** Equal times are ordered by value, so that a sum does not depend on which shard has answered first. */
function isRowBefore(a: usize, b: usize): bool {
  const first = Sample.at(a);
  const second = Sample.at(b);
  if (first.time == second.time) return load<i64>(a, 8) < load<i64>(b, 8);
  return first.time < second.time != Query.isReverse;
}

/** Reduces the rows of the current group that have the next time. */
export function reduce(job: Job): void {
  const cursors = job.cursors;
  if (cursors.length == 0 || <i64>(job.reduced.length / SAMPLE) >= Query.count)
    return beginGroup(job);
  const summary = job.summary;
  const time = load<Sample>(cursors.base).time;
  summary.reset();
  while (cursors.length > 0 && load<Sample>(cursors.base).time == time) {
    summary.add(load<Sample>(cursors.base).value, isVariance(Query.reducer));
    const next = load<usize>(cursors.base) + SAMPLE;
    store<usize>(cursors.base, next);
    if (next == load<usize>(cursors.base, 4)) pop(cursors, isRowBefore);
    else sink(cursors, isRowBefore);
    Work.left--;
  }
  const row = extend(job.reduced, SAMPLE);
  if (row == 0) return;
  Sample.at(row).time = time;
  const isCount = Query.reducer == Aggregator.Count || Query.reducer >= Aggregator.CountNan;
  Sample.at(row).value = summary.count > 0 || isCount ? summary.result(Query.reducer) : NaN;
}

function beginEntry(job: Job, record: Record): void {
  job.entries++;
  if (Query.kind == QueryKind.Index) return replyName(record.key);
  if (Query.kind == QueryKind.Range) {
    job.entries = record.rows;
    return beginRows(job, record.firstRow, rowsEnd(record));
  }
  if (!resp3) replyArray(3);
  replyName(record.key);
  if (resp3) replyArray(Query.kind == QueryKind.MGet ? 2 : 3);
  if (Query.withLabels) replyLabels(record.labels);
  else replySelected(job, record.labels);
  if (Query.kind == QueryKind.MGet)
    return record.rows == 0 ? replyArray(0) : replyRow(record.firstRow, 1);
  if (resp3) {
    const count: u32 = Query.length == 0 ? 0 : Query.width;
    beginList("aggregators", count);
    for (let i: u32 = 0; i < count; i++) replyBulk(word, aggregatorWord(Query.aggregator(i)));
  }
  replyArray(record.rows);
  beginRows(job, record.firstRow, rowsEnd(record));
}

function beginList(name: string, count: u32): void {
  replyMap(1);
  replyBulkText(name);
  replyArray(count);
}

function replySelected(job: Job, labels: Name): void {
  replyEntries(Query.endSelected - Query.firstSelected);
  for (let index = Query.firstSelected; index < Query.endSelected; index++) {
    const value = findLabel(labels, Arg.ptr(index), Arg.length(index));
    beginPair();
    replyBulk(Arg.ptr(index), Arg.length(index));
    Work.left -= VALUE_WORK;
    if (Query.groupLabel == 0 ? value != 0 : value == groupOf(job.previous))
      replyName(Name.at(value));
    else if (Query.groupLabel != 0 && Arg.is(index, "__reducer__")) replyReducer();
    else if (Query.groupLabel != 0 && Arg.is(index, "__source__")) replySources(job);
    else replyNull();
  }
}

function replyReducer(): void {
  replyBulk(word, aggregatorWord(Query.reducer));
}

function memberKey(job: Job, offset: usize): Name {
  return load<Record>(job.members.base + offset).key;
}

/** Replies the keys of the current group, joined by commas. */
function replySources(job: Job): void {
  let length: u32 = 0;
  for (let at: usize = 0; at < job.members.length; at += 4) length += memberKey(job, at).length + 1;
  let target = replyBulkSpace(length - 1);
  for (let at: usize = 0; at < job.members.length && target != 0; at += 4) {
    if (at > 0) target += writeText(target, ",");
    copyBytes(target, memberKey(job, at).bytes, memberKey(job, at).length);
    target += memberKey(job, at).length;
  }
}

function beginGroup(job: Job): void {
  const label = Query.groupLabel;
  const value = Name.at(groupOf(job.previous));
  job.entries++;
  if (!resp3) replyArray(3);
  const name = replyBulkSpace(Arg.length(label) + 1 + value.length);
  if (name == 0) return;
  copyBytes(name, Arg.ptr(label), Arg.length(label));
  copyBytes(
    name + Arg.length(label) + writeText(name + Arg.length(label), "="),
    value.bytes,
    value.length,
  );
  if (resp3) replyArray(4);
  if (Query.withLabels) replyGroupLabels(job, value);
  else replySelected(job, Record.at(job.previous).labels);
  if (resp3) {
    beginList("reducers", 1);
    replyReducer();
    beginList("sources", <u32>job.members.length >> 2);
    for (let at: usize = 0; at < job.members.length; at += 4) replyName(memberKey(job, at));
  }
  replyArray(job.reduced.length / SAMPLE);
  beginRows(job, job.reduced.base, job.reduced.base + job.reduced.length);
  job.members.length = job.cursors.length = job.reduced.length = 0;
}

function replyGroupLabels(job: Job, value: Name): void {
  replyEntries(resp3 ? 1 : 3);
  beginPair();
  replyBulk(Arg.ptr(Query.groupLabel), Arg.length(Query.groupLabel));
  replyName(value);
  if (resp3) return;
  beginPair();
  replyBulkText("__reducer__");
  replyReducer();
  beginPair();
  replyBulkText("__source__");
  replySources(job);
}

function beginRows(job: Job, first: usize, end: usize): void {
  job.row = first;
  job.rowsEnd = end;
  job.stage = Stage.Rows;
}

export function continueRows(job: Job): void {
  for (; job.row < job.rowsEnd && Work.left > 0 && !replyLost; job.row += Query.rowBytes) {
    replyRow(job.row, Query.width);
    Work.left -= VALUE_WORK * Query.width;
  }
  if (job.row == job.rowsEnd) job.stage = Stage.NextRecord;
}

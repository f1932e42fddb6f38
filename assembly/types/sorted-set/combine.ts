/**
 * ZUNION, ZINTER, ZDIFF, ZINTERCARD, and the commands that store the result. Behaviour: Redis 7.0 t_zset.c,
 * zunionInterDiffGenericCommand.
 */
import { ValueType } from "../../abi";
import { Arg, argc, Settings } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Entry } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupRead, slotOf } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parseDouble, parsedDouble } from "../../protocol/double";
import { parsedInt64 } from "../../protocol/number";
import {
  beginError,
  endError,
  errorText,
  replyError,
  replyInt,
  replyOutOfMemory,
  replySyntaxError,
  replyWrongType,
} from "../../protocol/reply";
import { Setting } from "../../settings";
import { lpSafeToAdd } from "../../structures/listpack";
import { Member, setCount, setHas, setNext } from "../../structures/set-value";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { canAddMember, sortedSetCount } from "../../structures/sorted-set/value";
import { DirtyCount } from "../dirty";
import { ResultJournal } from "../keys/result-journal";
import { deleteTarget, journalStoredSet, storeSet } from "./common";
import { replyMember, replyMembers } from "./range";

export enum SetOperation {
  Union = 0,
  Inter = 1,
  Diff = 2,
  /** ZINTERCARD, which only counts. */
  Card = 3,
}

enum Aggregate {
  Sum = 0,
  Min = 1,
  Max = 2,
  /** The sum of the weights of the sources that have the member (Redis 8.8). */
  Count = 3,
}

/** 24 bytes. One of the source keys. */
@unmanaged
class Source {
  weight: f64;
  /** Address of the value; 0: the key does not exist. */
  ptr: usize;
  type: u32;
  encoding: u32;
  count: u32;
}
if (offsetof<Source>() != 24) ERROR("Source must be 24 bytes");

let sources: usize = 0;
let sourceCount: u32 = 0;
let aggregate: Aggregate = Aggregate.Sum;
let withScores: bool = false;
let limit: i64 = 0;
/** Total size in bytes of the result's members, and length of the longest. */
let resultBytes: usize = 0;
let longest: u32 = 0;

function sourceAt(index: u32): Source {
  return changetype<Source>(sources + <usize>index * offsetof<Source>());
}

/**
 * Runs a command whose argument `countAt` is the number of keys. The keys follow it. With `stores`, the first key is
 * the target.
 */
export function combine(operation: SetOperation, countAt: u32, stores: bool, name: string): void {
  if (!ParseArg.integer(countAt)) return;
  const count = parsedInt64();
  if (count < 1) {
    beginError();
    errorText("ERR at least 1 input key is needed for '");
    errorText(name);
    errorText("' command");
    endError();
    return;
  }
  if (count > <i64>(argc - countAt - 1)) {
    replySyntaxError();
    return;
  }
  sourceCount = <u32>count;
  if (!canAllocate(<usize>sourceCount * offsetof<Source>())) {
    replyOutOfMemory();
    return;
  }
  sources = alloc(<usize>sourceCount * offsetof<Source>());
  if (readSources(countAt + 1) && parseOptions(operation, countAt + 1 + sourceCount, stores)) {
    if (operation != SetOperation.Diff) sortSources();
    perform(operation, stores, name);
  }
  free(sources);
}

function readSources(first: u32): bool {
  const database = currentDatabase();
  for (let i: u32 = 0; i < sourceCount; i++) {
    const key = Arg.ptr(first + i);
    const length = Arg.length(first + i);
    const e = lookupRead(database, slotOf(key, length), key, length);
    const source = sourceAt(i);
    source.weight = 1;
    source.ptr = 0;
    source.count = 0;
    if (e == 0) continue;
    const type = Entry.type(e);
    if (type != <u32>ValueType.SortedSet && type != <u32>ValueType.Set) {
      replyWrongType();
      return false;
    }
    source.ptr = Entry.pointer(e);
    source.type = type;
    source.encoding = Entry.encoding(e);
    source.count =
      type == <u32>ValueType.Set
        ? setCount(source.encoding, source.ptr)
        : sortedSetCount(source.encoding, source.ptr);
  }
  return true;
}

function parseOptions(operation: SetOperation, first: u32, stores: bool): bool {
  aggregate = Aggregate.Sum;
  withScores = false;
  limit = 0;
  const scored = operation == SetOperation.Union || operation == SetOperation.Inter;
  let i = first;
  while (i < argc) {
    const rest = argc - i;
    if (scored && rest > sourceCount && Arg.is(i, "weights")) {
      if (!parseWeights(i + 1)) return false;
      i += sourceCount + 1;
    } else if (scored && rest >= 2 && Arg.is(i, "aggregate")) {
      if (!parseAggregate(i + 1)) return false;
      i += 2;
    } else if (!stores && operation != SetOperation.Card && Arg.is(i, "withscores")) {
      withScores = true;
      i++;
    } else if (operation == SetOperation.Card && rest >= 2 && Arg.is(i, "limit")) {
      if (!ParseArg.atLeast(i + 1, 0, "ERR LIMIT can't be negative")) return false;
      limit = parsedInt64();
      i += 2;
    } else {
      replySyntaxError();
      return false;
    }
  }
  return true;
}

function parseWeights(first: u32): bool {
  for (let i: u32 = 0; i < sourceCount; i++) {
    if (!parseDouble(Arg.ptr(first + i), <i32>Arg.length(first + i))) {
      replyError("ERR weight value is not a float");
      return false;
    }
    sourceAt(i).weight = parsedDouble();
  }
  return true;
}

function parseAggregate(argument: u32): bool {
  if (Arg.is(argument, "sum")) aggregate = Aggregate.Sum;
  else if (Arg.is(argument, "min")) aggregate = Aggregate.Min;
  else if (Arg.is(argument, "max")) aggregate = Aggregate.Max;
  else if (Arg.is(argument, "count")) aggregate = Aggregate.Count;
  else {
    replySyntaxError();
    return false;
  }
  return true;
}

/**
 * Sorts from the smallest to the largest source, because the order of additions affects the rounding of sums. The sort
 * is stable, as Redis's is.
 */
function sortSources(): void {
  for (let i: u32 = 1; i < sourceCount; i++) {
    const source = sourceAt(i);
    const weight = source.weight;
    const ptr = source.ptr;
    const type = source.type;
    const encoding = source.encoding;
    const count = source.count;
    let at = i;
    for (; at > 0 && sourceAt(at - 1).count > count; at--) {
      memory.copy(
        changetype<usize>(sourceAt(at)),
        changetype<usize>(sourceAt(at - 1)),
        offsetof<Source>(),
      );
    }
    const target = sourceAt(at);
    target.weight = weight;
    target.ptr = ptr;
    target.type = type;
    target.encoding = encoding;
    target.count = count;
  }
}

// The sources.

/** The current member of the source that is being read. */
let member: usize = 0;
let length: u32 = 0;
let memberScore: f64 = 0;
/** Address of the `Source` when it is a plain set (0: it is a sorted set), and the position in it. */
let walked: usize = 0;
let setAt: u64 = 0;

function startSource(source: Source): void {
  walked = 0;
  if (source.type == <u32>ValueType.Set) {
    walked = changetype<usize>(source);
    setAt = 0;
  } else {
    const encoding = CurrentSortedSet.encoding;
    const ptr = CurrentSortedSet.ptr;
    CurrentSortedSet.open(source.encoding, source.ptr);
    SortedSetWalk.start(0, false);
    CurrentSortedSet.open(encoding, ptr);
  }
}

function stepSource(): bool {
  if (walked != 0) {
    const source = changetype<Source>(walked);
    if (!setNext(source.encoding, source.ptr, setAt)) return false;
    setAt = Member.at;
    member = Member.ptr;
    length = Member.length;
    memberScore = 1;
    return true;
  }
  if (!SortedSetWalk.step()) return false;
  member = SortedSetWalk.member;
  length = SortedSetWalk.length;
  memberScore = SortedSetWalk.score;
  return true;
}

/** Searches the current member in a source, and sets `foundScore` to its score there. */
let foundScore: f64 = 0;
function findIn(source: Source): bool {
  if (source.ptr == 0) return false;
  if (source.type == <u32>ValueType.Set) {
    foundScore = 1;
    return setHas(source.encoding, source.ptr, member, length);
  }
  const encoding = CurrentSortedSet.encoding;
  const ptr = CurrentSortedSet.ptr;
  CurrentSortedSet.open(source.encoding, source.ptr);
  const found = CurrentSortedSet.find(member, length);
  foundScore = CurrentSortedSet.score;
  CurrentSortedSet.open(encoding, ptr);
  return found;
}

function scaled(score: f64, weight: f64): f64 {
  return aggregate == Aggregate.Count ? weight : score * weight;
}

function weighted(score: f64, weight: f64): f64 {
  const product = scaled(score, weight);
  return F64.isNaN(product) ? 0 : product;
}

function merged(score: f64, other: f64): f64 {
  if (aggregate == Aggregate.Min) return other < score ? other : score;
  if (aggregate == Aggregate.Max) return other > score ? other : score;
  const sum = score + other;
  // Infinities with opposite signs give 0.
  return F64.isNaN(sum) ? 0 : sum;
}

// The result. It is built as a large set, and converted at the end when it is small.

function addResult(score: f64): bool {
  if (!canAddMember(length)) return false;
  CurrentSortedSet.add(member, length, score, 0, 0);
  resultBytes += length;
  longest = max(longest, length);
  return true;
}

function union(): bool {
  for (let i: u32 = 0; i < sourceCount; i++) {
    const source = sourceAt(i);
    if (source.count == 0) continue;
    startSource(source);
    while (stepSource()) {
      const score = weighted(memberScore, source.weight);
      if (CurrentSortedSet.find(member, length))
        CurrentSortedSet.setScore(member, length, merged(CurrentSortedSet.score, score));
      else if (!addResult(score)) return false;
    }
  }
  return true;
}

/** Builds the intersection, or for ZINTERCARD (`counts`) only counts it up to the limit. */
let cardinality: i64 = 0;
function intersect(counts: bool): bool {
  const first = sourceAt(0);
  if (first.count == 0) return true;
  startSource(first);
  while (stepSource()) {
    let score = weighted(memberScore, first.weight);
    let inAll = true;
    for (let i: u32 = 1; inAll && i < sourceCount; i++) {
      const source = sourceAt(i);
      inAll = findIn(source);
      if (inAll) score = merged(score, scaled(foundScore, source.weight));
    }
    if (!inAll) continue;
    if (counts) {
      cardinality++;
      if (limit != 0 && cardinality >= limit) return true;
    } else {
      CurrentSortedSet.find(member, length);
      if (!addResult(score)) return false;
    }
  }
  return true;
}

function subtract(): bool {
  const first = sourceAt(0);
  if (first.count == 0) return true;
  startSource(first);
  while (stepSource()) {
    let elsewhere = false;
    for (let i: u32 = 1; !elsewhere && i < sourceCount; i++) elsewhere = findIn(sourceAt(i));
    if (elsewhere) continue;
    CurrentSortedSet.find(member, length);
    if (!addResult(memberScore)) return false;
  }
  return true;
}

function perform(operation: SetOperation, stores: bool, name: string): void {
  cardinality = 0;
  if (operation == SetOperation.Card) {
    intersect(true);
    replyInt(cardinality);
    return;
  }
  CurrentSortedSet.create(true);
  resultBytes = 0;
  longest = 0;
  let whole: bool;
  if (operation == SetOperation.Union) whole = union();
  else if (operation == SetOperation.Inter) whole = intersect(false);
  else whole = subtract();
  if (whole && stores && aggregate == Aggregate.Count)
    whole = ResultJournal.reserve(1, CurrentSortedSet.count(), resultBytes);
  if (!whole) {
    CurrentSortedSet.drop();
    replyOutOfMemory();
  } else if (stores) store(name);
  else {
    replyMembers(CurrentSortedSet.count(), withScores);
    SortedSetWalk.start(0, false);
    while (SortedSetWalk.step())
      replyMember(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, withScores);
    CurrentSortedSet.drop();
  }
}

function store(name: string): void {
  const database = currentDatabase();
  const count = CurrentSortedSet.count();
  let replaced: bool;
  if (count == 0) {
    CurrentSortedSet.drop();
    replaced = deleteTarget(1);
    replyInt(0);
    if (!replaced) return;
  } else {
    const small =
      <f64>count <= Settings.value(Setting.ZsetMaxListpackEntries) &&
      <f64>longest <= Settings.value(Setting.ZsetMaxListpackValue) &&
      lpSafeToAdd(0, resultBytes);
    if (small && canAllocate(resultBytes * 2 + ((<usize>count) << 5)))
      CurrentSortedSet.pack(resultBytes);
    replaced = storeSet(1, name);
    replyInt(count);
  }
  DirtyCount.increment();
  // Redis 7.0 and Valkey do not know AGGREGATE COUNT.
  if (aggregate != Aggregate.Count) Journal.verbatim(database.index);
  else if (count == 0) ResultJournal.deletion(1);
  else journalStoredSet(1, replaced);
}

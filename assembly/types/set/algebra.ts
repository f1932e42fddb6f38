/** Unions, intersections and differences of sets. Behaviour: Redis 7.0 t_set.c. */
import { Encoding, ValueType } from "../../abi";
import { Arg, argc, closeSetGap, openReplyGap, replyLost, Streams, slot } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { currentDatabase, lookupRead, rejectType, slotOf } from "../../keyspace/keyspace";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64 } from "../../protocol/number";
import {
  replyBulk,
  replyError,
  replyInt,
  replyOutOfMemory,
  replySet,
  replySyntaxError,
} from "../../protocol/reply";
import { IntSet, intsetFind } from "../../structures/intset";
import { Member, setHas, setNext } from "../../structures/set-value";
import { dropTarget } from "../keys/target";
import { memberCount } from "./common";
import { SetResult } from "./result";

/** The source sets. Their entries are in the output region; 0: the key does not exist. */
class Sources {
  static count: u32 = 0;
  static missing: u32 = 0;

  @inline static at(index: u32): usize {
    return load<usize>(Streams.output.base + ((<usize>index) << 2));
  }
  @inline static put(index: u32, e: usize): void {
    store<usize>(Streams.output.base + ((<usize>index) << 2), e);
  }

  /**
   * Looks up `count` keys, beginning at argument `first`. Returns false after an error reply, when a value is not a set
   * or memory is short.
   */
  static read(first: u32, count: u32): bool {
    const cells = Streams.output;
    cells.length = 0;
    if (!cells.reserve((<usize>count) << 2)) {
      replyOutOfMemory();
      return false;
    }
    const database = currentDatabase();
    Sources.count = count;
    Sources.missing = 0;
    for (let i: u32 = 0; i < count; i++) {
      const key = Arg.ptr(first + i);
      const length = Arg.length(first + i);
      const keySlot = slotOf(key, length);
      const e = lookupRead(database, keySlot, key, length);
      if (rejectType(e, ValueType.Set)) return false;
      if (e == 0) Sources.missing++;
      Sources.put(i, e);
    }
    return true;
  }

  /** Returns whether a set has the current member of a walk over the first one. */
  static has(index: u32): bool {
    const e = Sources.at(index);
    if (e == 0) return false;
    const first = Sources.at(0);
    if (Entry.encoding(e) == Encoding.IntSet && Entry.encoding(first) == Encoding.IntSet)
      return intsetFind(Entry.pointer(e), IntSet.get(Entry.pointer(first), <u32>Member.at - 1));
    return setHas(Entry.encoding(e), Entry.pointer(e), Member.ptr, Member.length);
  }

  /** Moves the smallest set to the front, because its members are searched in the others. */
  static smallestFirst(): void {
    let smallest: u32 = 0;
    for (let i: u32 = 1; i < Sources.count; i++) {
      if (memberCount(Sources.at(i)) < memberCount(Sources.at(smallest))) smallest = i;
    }
    const e = Sources.at(0);
    Sources.put(0, Sources.at(smallest));
    Sources.put(smallest, e);
  }
}

/** SINTER, SINTERSTORE and SMEMBERS, which is the intersection of one set. */
export function sInter(stores: bool): void {
  const first: u32 = stores ? 2 : 1;
  if (!Sources.read(first, argc - first)) return;
  if (Sources.missing > 0) {
    if (stores) {
      dropTarget(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
      replyInt(0);
    } else replySet(0);
    return;
  }
  Sources.smallestFirst();
  if (stores) {
    if (buildIntersection())
      SetResult.store(currentDatabase(), slot, Arg.ptr(1), Arg.length(1), "sinterstore");
    return;
  }
  const e = Sources.at(0);
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  // With one set, the size of the result is known in advance.
  const alone = Sources.count == 1;
  if (alone) replySet(memberCount(e));
  const gap: usize = alone ? 0 : openReplyGap();
  let count: u32 = 0;
  let more = setNext(encoding, ptr, 0);
  for (; more && !replyLost; more = setNext(encoding, ptr, Member.at)) {
    if (!inAllOthers()) continue;
    replyBulk(Member.ptr, Member.length);
    count++;
  }
  if (!alone) closeSetGap(gap, count);
}

function inAllOthers(): bool {
  for (let i: u32 = 1; i < Sources.count; i++) {
    if (!Sources.has(i)) return false;
  }
  return true;
}

function buildIntersection(): bool {
  const e = Sources.at(0);
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  if (!beginResult()) return false;
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    if (inAllOthers() && !addMember()) return false;
  }
  return true;
}

/** Begins the result. Returns false after an error reply, when memory is short. */
function beginResult(): bool {
  if (SetResult.begin()) return true;
  replyOutOfMemory();
  return false;
}

/** Adds the current member to the result. Returns false after an error reply, when memory is short. */
function addMember(): bool {
  if (SetResult.add(Member.ptr, Member.length)) return true;
  replyOutOfMemory();
  return false;
}

export function sInterCard(): void {
  if (!ParseArg.atLeast(1, 1, "ERR numkeys should be greater than 0")) return;
  if (parsedInt64() > <i64>argc - 2) {
    replyError("ERR Number of keys can't be greater than number of args");
    return;
  }
  const count = <u32>parsedInt64();
  let limit: i64 = 0;
  for (let i = count + 2; i < argc; i += 2) {
    if (!Arg.is(i, "limit") || i + 1 == argc) {
      replySyntaxError();
      return;
    }
    if (!ParseArg.atLeast(i + 1, 0, "ERR LIMIT can't be negative")) return;
    limit = parsedInt64();
  }
  if (!Sources.read(2, count)) return;
  let found: i64 = 0;
  if (Sources.missing == 0) {
    Sources.smallestFirst();
    const e = Sources.at(0);
    const encoding = Entry.encoding(e);
    const ptr = Entry.pointer(e);
    for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
      if (inAllOthers() && ++found == limit) break;
    }
  }
  replyInt(found);
}

export function sUnion(stores: bool): void {
  const first: u32 = stores ? 2 : 1;
  if (!Sources.read(first, argc - first)) return;
  if (!beginResult()) return;
  for (let i: u32 = 0; i < Sources.count; i++) {
    if (Sources.at(i) != 0 && !addAll(Sources.at(i))) return;
  }
  if (stores) SetResult.store(currentDatabase(), slot, Arg.ptr(1), Arg.length(1), "sunionstore");
  else SetResult.answer();
}

function addAll(e: usize): bool {
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    if (!addMember()) return false;
  }
  return true;
}

export function sDiff(stores: bool): void {
  const first: u32 = stores ? 2 : 1;
  if (!Sources.read(first, argc - first)) return;
  if (!beginResult()) return;
  if (Sources.at(0) != 0 && !repeatsFirst()) {
    if (searchesOthers()) {
      if (!addUnlessInOthers()) return;
    } else {
      if (!addAll(Sources.at(0))) return;
      for (let i: u32 = 1; i < Sources.count && SetResult.count() > 0; i++)
        removeAll(Sources.at(i));
    }
  }
  if (stores) SetResult.store(currentDatabase(), slot, Arg.ptr(1), Arg.length(1), "sdiffstore");
  else SetResult.answer();
}

/** Returns whether the first set is also among the others, so that the difference is empty. */
function repeatsFirst(): bool {
  for (let i: u32 = 1; i < Sources.count; i++) {
    if (Sources.at(i) == Sources.at(0)) return true;
  }
  return false;
}

/**
 * Chooses between two algorithms as Redis does. Returns true to search each member of the first set in all others,
 * false to remove the members of all others from a copy of the first. The choice affects the encoding of the result.
 */
function searchesOthers(): bool {
  let searching: u64 = 0;
  let removing: u64 = 0;
  for (let i: u32 = 0; i < Sources.count; i++) {
    if (Sources.at(i) == 0) continue;
    searching += memberCount(Sources.at(0));
    removing += memberCount(Sources.at(i));
  }
  return searching >> 1 <= removing;
}

function addUnlessInOthers(): bool {
  const e = Sources.at(0);
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    let other: u32 = 1;
    while (other < Sources.count && !Sources.has(other)) other++;
    if (other == Sources.count && !addMember()) return false;
  }
  return true;
}

function removeAll(e: usize): void {
  if (e == 0) return;
  const encoding = Entry.encoding(e);
  const ptr = Entry.pointer(e);
  for (let more = setNext(encoding, ptr, 0); more; more = setNext(encoding, ptr, Member.at)) {
    SetResult.remove(Member.ptr, Member.length);
  }
}

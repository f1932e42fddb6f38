/** HyperLogLog commands. Behaviour: Redis 7.0 hyperloglog.c. */
import { Notify } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { Command } from "../../command-ids";
import { Journal } from "../../keyspace/journal";
import {
  currentDatabase,
  lookupRead,
  lookupWrite,
  slotOf,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { makeRaw, StringView, viewString } from "../../keyspace/string-value";
import { replyInt, replyOk, replyOutOfMemory } from "../../protocol/reply";
import {
  CARDINALITY_AT,
  DENSE_BYTES,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  Pattern,
  REGISTER_COUNT,
  registerBytes,
  SPARE_BYTES,
  STALE,
  STALE_AT,
} from "../../structures/hyperloglog";
import { DirtyCount, isClientOfReplica } from "../dirty";
import { cardinalityOf, cardinalityOfBytes } from "./count";
import { pfDebug, pfSelfTest } from "./debug";
import { mergeDense, raiseDense } from "./dense";
import { replyCorrupt, Sketch, viewSketch } from "./sketch";
import { Change, mergeSparse } from "./sparse";

export function runHyperLogLog(id: u32): void {
  switch (id) {
    case Command.PfAdd:
      return pfAdd();
    case Command.PfCount:
      return argc == 2 ? countOne() : countUnion();
    case Command.PfMerge:
      return pfMerge();
    case Command.PfDebug:
      return pfDebug();
    case Command.PfSelfTest:
      return pfSelfTest();
    default:
      unreachable();
  }
}

/** A PFADD that fails keeps the elements before this argument, so replicas and files must get them too. */
function journalAddedBefore(end: u32): void {
  Journal.begin(currentDatabase().index, end);
  for (let i: u32 = 0; i < end; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
  DirtyCount.increment();
}

function pfAdd(): void {
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  let changes: u32 = 0;
  if (e == 0) {
    Sketch.create(database, slot, key, keyLength);
    changes++;
  } else {
    if (!viewSketch(e)) return;
    if (!Sketch.open(database, slot, key, keyLength, e)) {
      replyOutOfMemory();
      return;
    }
  }
  for (let i: u32 = 2; i < argc; i++) {
    Pattern.of(Arg.ptr(i), Arg.length(i));
    const change = Sketch.raise(Pattern.index, Pattern.count);
    if (change == Change.Done) changes++;
    else if (change != Change.None) {
      // Memory runs out only after the element was added.
      if (change == Change.NoMemory) journalAddedBefore(i + 1);
      else if (changes > 0) journalAddedBefore(i);
      if (change == Change.Corrupt) replyCorrupt();
      else replyOutOfMemory();
      return;
    }
  }
  if (changes == 0) {
    replyInt(0);
    return;
  }
  Sketch.invalidate();
  Journal.verbatim(database.index);
  notify(Notify.String, "pfadd", database.index, key, keyLength);
  DirtyCount.add(changes);
  replyInt(1);
}

/** PFCOUNT of one key. Replies the cardinality in the header, and calculates it again when registers have changed. */
function countOne(): void {
  const database = currentDatabase();
  let e = lookupRead(database, slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) {
    replyInt(0);
    return;
  }
  if (!viewSketch(e)) return;
  // The cached result is part of the value, so a replica stores it only when its primary has.
  const mayStore = !isClientOfReplica();
  if (mayStore) e = makeRaw(database, slot, e);
  viewString(e, 0);
  const ptr = StringView.ptr;
  if ((<u32>load<u8>(ptr, STALE_AT) & STALE) == 0) {
    replyInt(load<i64>(ptr, CARDINALITY_AT));
    return;
  }
  const count = cardinalityOf(ptr, StringView.length);
  if (count == -1) {
    replyCorrupt();
    return;
  }
  // A read has not reserved space in the journal. Without space, the result is not stored.
  if (mayStore && Journal.reserve(Arg.length(1))) {
    willChange(database, slot, e);
    store<i64>(ptr, count, CARDINALITY_AT);
    Journal.verbatim(database.index);
    DirtyCount.increment();
  }
  replyInt(count);
}

/** The union of a command's keys. The dense ones are merged in `denseUnion`, the sparse ones in `registerBytes`. */
const denseUnion: usize = memory.data(DENSE_BYTES + SPARE_BYTES, 16);
let hasDense = false;
let hasSparse = false;

/** Returns false after an error reply, because a value is no HyperLogLog or is corrupt. */
function mergeArguments(): bool {
  hasDense = false;
  hasSparse = false;
  for (let i: u32 = 1; i < argc; i++) {
    const key = Arg.ptr(i);
    const length = Arg.length(i);
    const e = lookupRead(currentDatabase(), i == 1 ? slot : slotOf(key, length), key, length);
    if (e != 0 && !(viewSketch(e) && mergeViewed())) return false;
  }
  return true;
}

function mergeViewed(): bool {
  if (<u32>load<u8>(StringView.ptr, LAYOUT_AT) == Layout.Dense) {
    if (hasDense) raiseDense(denseUnion + HEADER_BYTES, StringView.ptr + HEADER_BYTES);
    else memory.copy(denseUnion, StringView.ptr, DENSE_BYTES);
    hasDense = true;
    return true;
  }
  if (!hasSparse) memory.fill(registerBytes, 0, REGISTER_COUNT);
  hasSparse = true;
  if (mergeSparse(registerBytes, StringView.ptr, StringView.length)) return true;
  replyCorrupt();
  return false;
}

/** Returns the whole union with one byte for each register. */
function unionBytes(): usize {
  if (!hasSparse) memory.fill(registerBytes, 0, REGISTER_COUNT);
  if (hasDense) mergeDense(registerBytes, denseUnion + HEADER_BYTES);
  return registerBytes;
}

function countUnion(): void {
  if (mergeArguments()) replyInt(cardinalityOfBytes(unionBytes()));
}

function pfMerge(): void {
  if (!mergeArguments()) return;
  const database = currentDatabase();
  const key = Arg.ptr(1);
  const keyLength = Arg.length(1);
  const e = lookupWrite(database, slot, key, keyLength);
  if (e == 0) Sketch.create(database, slot, key, keyLength);
  else if (!Sketch.open(database, slot, key, keyLength, e)) {
    replyOutOfMemory();
    return;
  }
  Sketch.willWrite();
  if (hasDense && !Sketch.makeDense()) {
    replyCorrupt();
    return;
  }
  if (hasSparse || !hasDense) Sketch.raiseAll(unionBytes());
  else
    memory.copy(Sketch.ptr + HEADER_BYTES, denseUnion + HEADER_BYTES, DENSE_BYTES - HEADER_BYTES);
  Sketch.invalidate();
  Journal.verbatim(database.index);
  notify(Notify.String, "pfadd", database.index, key, keyLength);
  DirtyCount.increment();
  replyOk();
}

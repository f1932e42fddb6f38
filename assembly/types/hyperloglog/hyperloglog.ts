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
import { DirtyCount } from "../dirty";
import { cardinalityOf, cardinalityOfBytes } from "./count";
import { pfDebug, pfSelfTest } from "./debug";
import { mergeDense } from "./dense";
import {
  CARDINALITY_AT,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  Pattern,
  REGISTER_COUNT,
  registerBytes,
  STALE,
  STALE_AT,
} from "./format";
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
  e = makeRaw(database, slot, e);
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
  if (Journal.reserve(Arg.length(1))) {
    willChange(database, slot, e);
    store<i64>(ptr, count, CARDINALITY_AT);
    Journal.verbatim(database.index);
    DirtyCount.increment();
  }
  replyInt(count);
}

/** Merges the HyperLogLog at argument `index` into `registerBytes`. */
function mergeArgument(index: u32): Merged {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const keySlot = index == 1 ? slot : slotOf(key, length);
  const e = lookupRead(currentDatabase(), keySlot, key, length);
  if (e == 0) return Merged.Sparse;
  if (!viewSketch(e)) return Merged.Refused;
  if (<u32>load<u8>(StringView.ptr, LAYOUT_AT) == Layout.Sparse) {
    if (mergeSparse(registerBytes, StringView.ptr, StringView.length)) return Merged.Sparse;
    replyCorrupt();
    return Merged.Refused;
  }
  mergeDense(registerBytes, StringView.ptr + HEADER_BYTES);
  return Merged.Dense;
}

enum Merged {
  /** Sparse, or the key does not exist. */
  Sparse = 0,
  Dense = 1,
  /** An error was replied, because the value is no HyperLogLog or is corrupt. */
  Refused = 2,
}

function countUnion(): void {
  memory.fill(registerBytes, 0, REGISTER_COUNT);
  for (let i: u32 = 1; i < argc; i++) {
    if (mergeArgument(i) == Merged.Refused) return;
  }
  replyInt(cardinalityOfBytes(registerBytes));
}

function pfMerge(): void {
  let dense = false;
  memory.fill(registerBytes, 0, REGISTER_COUNT);
  for (let i: u32 = 1; i < argc; i++) {
    const merged = mergeArgument(i);
    if (merged == Merged.Refused) return;
    if (merged == Merged.Dense) dense = true;
  }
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
  if (dense && !Sketch.makeDense()) {
    replyCorrupt();
    return;
  }
  Sketch.raiseAll(registerBytes);
  Sketch.invalidate();
  Journal.verbatim(database.index);
  notify(Notify.String, "pfadd", database.index, key, keyLength);
  DirtyCount.increment();
  replyOk();
}

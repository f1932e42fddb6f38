/** PFDEBUG and PFSELFTEST. */
import { equalsWord } from "../../base/bytes";
import { Arg, ensureLongReplySpace, replyAt, setReplyAt, slot } from "../../base/frame";
import { Database, find } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, lookupWrite } from "../../keyspace/keyspace";
import { makeRaw, StringView, viewString } from "../../keyspace/string-value";
import { int64Length, writeInt64 } from "../../protocol/number";
import {
  beginError,
  cTextLength,
  endError,
  errorBytes,
  errorText,
  replyArray,
  replyBulk,
  replyError,
  replyInt,
  replyOk,
  replyOutOfMemory,
  replySimple,
} from "../../protocol/reply";
import {
  denseGet,
  densePut,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  Pattern,
  REGISTER_COUNT,
  REGISTER_MAX,
  registerBytes,
  SparseRun,
} from "../../structures/hyperloglog";
import { DirtyCount } from "../dirty";
import { cardinalityOfBytes } from "./count";
import { replyCorrupt, Sketch, viewSketch } from "./sketch";

export function pfDebug(): void {
  const database = currentDatabase();
  let e = lookupWrite(database, slot, Arg.ptr(2), Arg.length(2));
  if (e == 0) {
    replyError("ERR The specified key does not exist");
    return;
  }
  if (!viewSketch(e)) return;
  e = makeRaw(database, slot, e);
  viewString(e, 0);
  const word = Arg.ptr(1);
  const length = Arg.length(1);
  const isSparse = <u32>load<u8>(StringView.ptr, LAYOUT_AT) == Layout.Sparse;
  if (equalsWord(word, length, "encoding")) replySimple(isSparse ? "sparse" : "dense");
  else if (equalsWord(word, length, "decode")) {
    if (isSparse) decode();
    else replyError("ERR HLL encoding is not sparse");
  } else if (equalsWord(word, length, "getreg")) {
    if (!isSparse || densify(database, e)) replyRegisters();
  } else if (equalsWord(word, length, "todense")) {
    if (!isSparse) replyInt(0);
    else if (densify(database, e)) replyInt(1);
  } else {
    beginError();
    errorText("ERR Unknown PFDEBUG subcommand '");
    errorBytes(word, cTextLength(word, length));
    errorText("'");
    endError();
  }
}

function densify(database: Database, e: usize): bool {
  const key = Arg.ptr(2);
  const length = Arg.length(2);
  if (!Sketch.open(database, slot, key, length, e)) {
    replyOutOfMemory();
    return false;
  }
  if (!Sketch.makeDense()) {
    replyCorrupt();
    return false;
  }
  viewString(find(database, slot, key, length), 0);
  Journal.verbatim(database.index);
  DirtyCount.increment();
  return true;
}

function replyRegisters(): void {
  replyArray(REGISTER_COUNT);
  const registers = StringView.ptr + HEADER_BYTES;
  for (let i: i32 = 0; i < REGISTER_COUNT; i++) replyInt(denseGet(registers, i));
}

/**
 * Replies the runs of the value in `StringView` as text: `z:` and `Z:` for short and long runs of zeros,
 * `v:value,length`.
 */
function decode(): void {
  const end = StringView.ptr + StringView.length;
  let bytes: u64 = 0;
  for (let at = StringView.ptr + HEADER_BYTES; at < end; at += SparseRun.bytes) {
    SparseRun.read(at, end);
    bytes += 3 + <u64>int64Length(SparseRun.registers);
    if (SparseRun.value != 0) bytes += 1 + <u64>int64Length(SparseRun.value);
  }
  if (bytes == 0) {
    replyBulk(0, 0);
    return;
  }
  if (bytes > 0x7fffffff) {
    replyOutOfMemory();
    return;
  }
  // A blank follows each run but the last.
  if (!ensureLongReplySpace(<usize>bytes + 32)) return;
  let out = replyAt;
  store<u8>(out++, 0x24);
  out += writeInt64(out, <i64>bytes - 1);
  store<u16>(out, 0x0a0d);
  out += 2;
  for (let at = StringView.ptr + HEADER_BYTES; at < end; at += SparseRun.bytes) {
    SparseRun.read(at, end);
    store<u8>(out, SparseRun.value != 0 ? 0x76 : SparseRun.bytes == 2 ? 0x5a : 0x7a);
    store<u8>(out, 0x3a, 1);
    out += 2;
    if (SparseRun.value != 0) {
      out += writeInt64(out, SparseRun.value);
      store<u8>(out++, 0x2c);
    }
    out += writeInt64(out, SparseRun.registers);
    store<u8>(out++, 0x20);
  }
  store<u16>(out - 1, 0x0a0d);
  setReplyAt(out + 1);
}

const testRegisters: usize = memory.data((16384 * 6) / 8 + 8, 16);
const testElement: usize = memory.data(8, 8);
const TEST_ELEMENTS: i64 = 100000;

/** Checks that dense registers keep their values and do not affect each other, and that the estimate is accurate. */
export function pfSelfTest(): void {
  memory.fill(registerBytes, 0, REGISTER_COUNT);
  for (let i: i64 = 0; i < TEST_ELEMENTS; i++) {
    store<i64>(testElement, i);
    Pattern.of(testElement, 8);
    const at = registerBytes + <usize>Pattern.index;
    if (Pattern.count > <u32>load<u8>(at)) store<u8>(at, <u8>Pattern.count);
  }
  for (let round: u32 = 0; round <= REGISTER_MAX; round++) {
    for (let i: i32 = 0; i < REGISTER_COUNT; i++) {
      densePut(testRegisters, i, (<u32>load<u8>(registerBytes + <usize>i) + round) & REGISTER_MAX);
    }
    for (let i: i32 = 0; i < REGISTER_COUNT; i++) {
      const wanted = (<u32>load<u8>(registerBytes + <usize>i) + round) & REGISTER_MAX;
      if (denseGet(testRegisters, i) != wanted) {
        replyError("TESTFAILED A dense register does not hold its value");
        return;
      }
    }
  }
  const error = cardinalityOfBytes(registerBytes) - TEST_ELEMENTS;
  // Five times the standard error of 0.81 %.
  if (error * error * 625 > TEST_ELEMENTS * TEST_ELEMENTS) {
    replyError("TESTFAILED The estimate is too far off");
    return;
  }
  replyOk();
}

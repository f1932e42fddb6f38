/** BITOP: combines whole strings bit by bit. DIFF, DIFF1, ANDOR and ONE are from Redis 8.2. */
import { Notify, ValueType } from "../../abi";
import { Arg, argc } from "../../base/frame";
import { alloc, canAllocate } from "../../base/memory";
import { BitRule, Span } from "../../base/span";
import { Database } from "../../keyspace/database";
import { RAW_HEADER } from "../../keyspace/entry";
import {
  currentDatabase,
  lookupNoStats,
  lookupRead,
  lookupWrite,
  rejectType,
  slotOf,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { StringView, setRaw, stringLength, viewString } from "../../keyspace/string-value";
import { replyInt, replyOutOfMemory } from "../../protocol/reply";
import { DirtyCount } from "../dirty";
import { dropTarget } from "../keys/target";
import {
  FIRST_SOURCE,
  journalOperation,
  Operation,
  parseOperation,
  reserveJournal,
} from "./operation";

export function bitOperation(): void {
  const operation = parseOperation();
  if (operation == Operation.None) return;
  const database = currentDatabase();
  let longest: u32 = 0;
  for (let i = FIRST_SOURCE; i < argc; i++) {
    const key = Arg.ptr(i);
    const e = lookupRead(database, slotOf(key, Arg.length(i)), key, Arg.length(i));
    if (e == 0) continue;
    if (rejectType(e, ValueType.String)) return;
    longest = max(longest, stringLength(e));
  }
  const key = Arg.ptr(2);
  const length = Arg.length(2);
  const slot = slotOf(key, length);
  if (longest == 0) {
    dropTarget(database, slot, key, length, operation > Operation.Not);
    replyInt(0);
    return;
  }
  if (!reserveJournal(operation, longest) || !canAllocate(<usize>longest * 2)) {
    replyOutOfMemory();
    return;
  }
  const raw = alloc(<usize>longest + RAW_HEADER);
  store<u32>(raw, longest);
  calculate(database, operation, raw + RAW_HEADER, longest);
  const e = lookupWrite(database, slot, key, length);
  journalOperation(database, operation, raw + RAW_HEADER, longest);
  setRaw(database, slot, key, length, e, raw);
  notify(Notify.String, "set", database.index, key, length);
  DirtyCount.increment();
  replyInt(longest);
}

function calculate(database: Database, operation: Operation, result: usize, longest: u32): void {
  if (operation == Operation.One) {
    if (argc > FIRST_SOURCE + 2) keepSingleOnes(database, result, longest);
    else calculate(database, Operation.Xor, result, longest);
    return;
  }
  // DIFF, DIFF1 and ANDOR begin with the OR of all sources but the first.
  const unites = operation > Operation.Not;
  const first = FIRST_SOURCE + <u32>unites;
  viewSource(database, first, first & 1);
  let left = StringView.ptr;
  let leftLength = StringView.length;
  for (let i = first + 1; i < argc + <u32>unites; i++) {
    const isLast = i == argc;
    viewSource(database, isLast ? FIRST_SOURCE : i, i & 1);
    combine(unites && !isLast ? Operation.Or : operation, result, left, leftLength, longest);
    left = result;
    leftLength = longest;
  }
  if (operation == Operation.Not) combineBytes(operation, result, left, left, longest);
  else if (left != result) memory.copy(result, left, longest);
}

/** Sets `StringView` to a source; it is empty for a missing key. `buffer` is that of `viewString`. */
function viewSource(database: Database, index: u32, buffer: u32): void {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const e = lookupNoStats(database, slotOf(key, length), key, length);
  StringView.ptr = 0;
  StringView.length = 0;
  if (e != 0) viewString(e, buffer);
}

/** Combines `left` with `StringView`, which for DIFF and DIFF1 is the first source. Zeros follow the shorter one. */
function combine(
  operation: Operation,
  result: usize,
  left: usize,
  leftLength: u32,
  longest: u32,
): void {
  const shared = min(leftLength, StringView.length);
  combineBytes(operation, result, left, StringView.ptr, shared);
  const isLeftLonger = leftLength > shared;
  const keepsRest =
    operation == Operation.Or ||
    operation == Operation.Xor ||
    operation == (isLeftLonger ? Operation.Diff1 : Operation.Diff);
  const end = keepsRest ? max(leftLength, StringView.length) : shared;
  const longer = isLeftLonger ? left : StringView.ptr;
  if (longer != result) memory.copy(result + shared, longer + shared, end - shared);
  memory.fill(result + end, 0, longest - end);
}

function combineBytes(
  operation: Operation,
  result: usize,
  left: usize,
  right: usize,
  length: u32,
): void {
  if (operation == Operation.Or) Span.combine(BitRule.Or, result, left, right, length);
  else if (operation == Operation.Xor) Span.combine(BitRule.Xor, result, left, right, length);
  else if (operation == Operation.Not) Span.combine(BitRule.Not, result, left, right, length);
  else if (operation == Operation.Diff) Span.combine(BitRule.AndNot, result, right, left, length);
  else if (operation == Operation.Diff1) Span.combine(BitRule.AndNot, result, left, right, length);
  else Span.combine(BitRule.And, result, left, right, length);
}

/** ONE works in blocks, so that it needs little space for the ones that it has seen more than once. */
const BLOCK_BYTES: u32 = 8192;
const repeated: usize = memory.data(BLOCK_BYTES, 16);

function keepSingleOnes(database: Database, result: usize, longest: u32): void {
  for (let offset: u32 = 0; offset < longest; offset += BLOCK_BYTES) {
    const block = result + offset;
    const size = min(longest - offset, BLOCK_BYTES);
    memory.fill(block, 0, size);
    memory.fill(repeated, 0, size);
    for (let i = FIRST_SOURCE; i < argc; i++) {
      viewSource(database, i, 0);
      if (StringView.length <= offset) continue;
      const length = min(StringView.length - offset, size);
      if (i == FIRST_SOURCE) memory.copy(block, StringView.ptr + offset, length);
      else Span.tally(block, repeated, StringView.ptr + offset, length);
    }
  }
}

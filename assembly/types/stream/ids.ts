/** Parses identifiers of stream entries. Behaviour: streamGenericParseIDOrReply in Redis 7.0's t_stream.c. */
import { Arg, argc } from "../../base/frame";
import { ParseArg } from "../../protocol/arguments";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { cTextLength, replyError } from "../../protocol/reply";

/** Longer texts are invalid. */
const TEXT_MAX: u32 = 127;
const MINUS: u32 = 45;
const PLUS: u32 = 43;
const STAR: u32 = 42;
const OPEN: u32 = 40;

export const ID_MAX: u64 = u64.MAX_VALUE;

/** The identifier that was parsed last. */
export class ParsedId {
  static ms: u64 = 0;
  static seq: u64 = 0;
  /** False when the sequence was `*`. */
  static seqGiven: bool = true;

  static set(ms: u64, seq: u64): void {
    ParsedId.ms = ms;
    ParsedId.seq = seq;
  }
  /** Sets the next identifier. Returns false when there is none. */
  static increment(): bool {
    if (ParsedId.seq == ID_MAX && ParsedId.ms == ID_MAX) return false;
    if (++ParsedId.seq == 0) ParsedId.ms++;
    return true;
  }
  static decrement(): bool {
    if (ParsedId.seq == 0 && ParsedId.ms == 0) return false;
    if (ParsedId.seq-- == 0) ParsedId.ms--;
    return true;
  }
}

let unsigned: u64 = 0;

/** Parses a number as string2ull does: a plain integer, or anything that strtoull accepts. */
function parseUnsigned(ptr: usize, length: u32): bool {
  if (parseInt64(ptr, <i32>length)) {
    unsigned = <u64>parsedInt64();
    return parsedInt64() >= 0;
  }
  let at: u32 = 0;
  while (at < length && isSpace(load<u8>(ptr + at))) at++;
  const sign = at < length ? <u32>load<u8>(ptr + at) : 0;
  if (sign == MINUS || sign == PLUS) at++;
  if (at == length) return false;
  let value: u64 = 0;
  for (; at < length; at++) {
    const digit = <u64>load<u8>(ptr + at) - 48;
    if (digit > 9) return false;
    if (value > (ID_MAX - digit) / 10) return false;
    value = value * 10 + digit;
  }
  unsigned = sign == MINUS ? 0 - value : value;
  return true;
}

function isSpace(byte: u32): bool {
  return byte == 32 || (byte >= 9 && byte <= 13);
}

/**
 * Parses the bytes as an identifier and sets `ParsedId`. `missingSeq` is used when the sequence is missing. `strict`:
 * refuses `-` and `+`, which mean the smallest and the largest identifier. `auto`: accepts `*` as the sequence. Returns
 * false when the text is invalid.
 */
export function readId(ptr: usize, length: u32, missingSeq: u64, strict: bool, auto: bool): bool {
  if (length > TEXT_MAX) return false;
  length = cTextLength(ptr, length);
  ParsedId.seqGiven = true;
  if (length == 1) {
    const byte = <u32>load<u8>(ptr);
    if (byte == MINUS || byte == PLUS) {
      const bound: u64 = byte == MINUS ? 0 : ID_MAX;
      ParsedId.set(bound, bound);
      return !strict;
    }
  }
  let dash: u32 = 0;
  while (dash < length && <u32>load<u8>(ptr + dash) != MINUS) dash++;
  if (!parseUnsigned(ptr, dash)) return false;
  const ms = unsigned;
  let seq = missingSeq;
  if (dash < length) {
    const rest = ptr + dash + 1;
    const restLength = length - dash - 1;
    if (auto && restLength == 1 && <u32>load<u8>(rest) == STAR) {
      seq = 0;
      ParsedId.seqGiven = false;
    } else {
      if (!parseUnsigned(rest, restLength)) return false;
      seq = unsigned;
    }
  }
  ParsedId.set(ms, seq);
  return true;
}

/** Replies the error, and returns false. */
export function refuse(text: string): bool {
  replyError(text);
  return false;
}

function refuseId(): bool {
  return refuse("ERR Invalid stream ID specified as stream command argument");
}

/** Parses the argument as an identifier. Returns false after an error reply. */
export function parseId(index: u32): bool {
  return readId(Arg.ptr(index), Arg.length(index), 0, true, false) || refuseId();
}

/** As `parseId`, but `-` and `+` mean the smallest and the largest identifier. */
export function parseAnyId(index: u32): bool {
  return readId(Arg.ptr(index), Arg.length(index), 0, false, false) || refuseId();
}

/** As `parseId`, for XADD: the sequence may be `*`. */
export function parseNewId(index: u32): bool {
  return readId(Arg.ptr(index), Arg.length(index), 0, true, true) || refuseId();
}

function parseBound(index: u32, missingSeq: u64): bool {
  const ptr = Arg.ptr(index);
  const length = Arg.length(index);
  exclusive = length > 1 && <u32>load<u8>(ptr) == OPEN;
  const read = exclusive
    ? readId(ptr + 1, length - 1, missingSeq, true, false)
    : readId(ptr, length, missingSeq, false, false);
  return read || refuseId();
}

let exclusive: bool = false;

/** Parses the lower end of an interval. A `(` excludes the identifier itself. Returns false after an error reply. */
export function parseStart(index: u32): bool {
  if (!parseBound(index, 0)) return false;
  if (!exclusive || ParsedId.increment()) return true;
  replyError("ERR invalid start ID for the interval");
  return false;
}

/** Parses the upper end of an interval. A `(` excludes the identifier itself. Returns false after an error reply. */
export function parseEnd(index: u32): bool {
  if (!parseBound(index, ID_MAX)) return false;
  if (!exclusive || ParsedId.decrement()) return true;
  replyError("ERR invalid end ID for the interval");
  return false;
}

/** Returns whether the argument consists of this one character. */
export function isMark(index: u32, mark: u32): bool {
  return Arg.length(index) == 1 && Arg.byte(index, 0) == mark;
}

/** The arguments of `IDS numids id ...`, as parsed last. */
export class IdList {
  static first: u32 = 0;
  static end: u32 = 0;

  /** Parses the count after IDS, which is argument `index`. Returns false after one of the two errors. */
  static parse(index: u32, countMax: i64, badCount: string, tooFew: string): bool {
    if (!ParseArg.integerOr(index + 1, badCount)) return false;
    const count = parsedInt64();
    if (count < 1 || count > countMax) return refuse(badCount);
    IdList.first = index + 2;
    if (count > <i64>(argc - IdList.first)) return refuse(tooFew);
    IdList.end = IdList.first + <u32>count;
    return true;
  }
}

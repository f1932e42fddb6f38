/** Writes RESP2 and RESP3 replies to the reply region. RESP specification: redis.io/docs/reference/protocol-spec. */

import { ClientFlag, Frame, Stat } from "../abi";
import { copyBytes, writeText } from "../base/bytes";
import {
  clientFlags,
  commandId,
  ensureLongReplySpace,
  ensureReplySpace,
  isScripting,
  replyAt,
  replyLost,
  replyMark,
  resp3,
  Settings,
  setCommandFailed,
  setFrame,
  setReplyAt,
} from "../base/frame";
import { Stats } from "../base/stats";
import { Command } from "../command-ids";
import { Setting } from "../settings";
import { writeDouble } from "./double";
import { digitCount, textOfEight, writeInt64 } from "./number";

const CRLF: u16 = 0x0a0d;

/** From this length on, a copy costs more than sending the reply in parts. */
const IN_PLACE_BYTES_MIN: u32 = 32768;
/** With these flags, nothing is added to a client's reply or dropped from it. Any other client gets a copy. */
const IN_PLACE_FLAGS: u32 =
  ClientFlag.ReadOnly |
  ClientFlag.Restricted |
  ClientFlag.NoTouch |
  ClientFlag.NoEvict |
  ClientFlag.Watching |
  ClientFlag.Redirects |
  ClientFlag.Plain |
  ClientFlag.AnySlots |
  ClientFlag.NeedsFresh |
  ClientFlag.ExpectsFresh |
  ClientFlag.Forwarded |
  ClientFlag.UsesData;

export const NO_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
export const SYNTAX = "ERR syntax error";
export const NOT_INTEGER = "ERR value is not an integer or out of range";
export const WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value";

/** `+OK` */
export function replyOk(): void {
  ensureReplySpace(8);
  store<u32>(replyAt, 0x0d4b4f2b);
  store<u8>(replyAt + 4, 10);
  setReplyAt(replyAt + 5);
}

/** `+text`, for a literal. */
export function replySimple(text: string): void {
  ensureReplySpace(<usize>text.length + 8);
  store<u8>(replyAt, 43);
  const length = writeText(replyAt + 1, text);
  store<u16>(replyAt + 1 + length, CRLF);
  setReplyAt(replyAt + 3 + length);
}

/** `:value` */
export function replyInt(value: i64): void {
  ensureReplySpace(32);
  if (<u64>value < 10) {
    store<u32>(replyAt, 0x0a0d303a + ((<u32>value) << 8));
    setReplyAt(replyAt + 4);
    return;
  }
  store<u8>(replyAt, 58);
  let length: i32;
  if (<u64>value < 100000000) {
    length = digitCount(value);
    // Bytes after the last digit are overwritten next.
    store<u64>(replyAt, textOfEight(<u32>value) >> ((<u64>(8 - length)) << 3), 1);
  } else length = writeInt64(replyAt + 1, value);
  store<u16>(replyAt + 1 + length, CRLF);
  setReplyAt(replyAt + 3 + length);
}

/** `$length` and the bytes. A reply that does not fit into memory becomes the OOM error instead. */
export function replyBulk(ptr: usize, length: u32): void {
  if (length < 10) {
    ensureReplySpace(32);
    store<u32>(replyAt, 0x0a0d3024 + (length << 8));
    copyBytes(replyAt + 4, ptr, length);
    store<u16>(replyAt + 4 + length, CRLF);
    setReplyAt(replyAt + 6 + length);
    return;
  }
  if (!ensureLongReplySpace(<usize>length + 32)) return;
  store<u8>(replyAt, 36);
  let at = replyAt + 1;
  if (length < 100) {
    const tens = length / 10;
    store<u32>(at, 0x0a0d3030 + tens + ((length - tens * 10) << 8));
    at += 4;
  } else {
    at += writeInt64(at, length);
    store<u16>(at, CRLF);
    at += 2;
  }
  if (length < IN_PLACE_BYTES_MIN || !leaveInPlace(ptr, length)) copyBytes(at, ptr, length);
  store<u16>(at + length, CRLF);
  setReplyAt(at + length + 2);
}

/**
 * Lets the host send a long value from its own place, if that cannot change before it is sent. Outside of scripts and
 * transactions, the main loop either yields after such a reply or copies the value after all.
 */
function leaveInPlace(ptr: usize, length: u32): bool {
  if (commandId != Command.Get || (clientFlags & ~IN_PLACE_FLAGS) != 0 || isScripting) return false;
  setFrame(Frame.UncopiedPtr, <u32>ptr);
  setFrame(Frame.UncopiedLength, length);
  return true;
}

/** A bulk string whose bytes the caller writes. Returns their address; 0 when the reply is lost. */
export function replyBulkSpace(length: u32): usize {
  if (!ensureLongReplySpace(<usize>length + 32)) return 0;
  replyHeader(36, length);
  const at = replyAt;
  store<u16>(at + length, CRLF);
  setReplyAt(at + length + 2);
  return at;
}

/** An integer as a bulk string. */
export function replyBulkInt(value: i64): void {
  ensureReplySpace(48);
  // The length of a 64-bit integer has at most two digits.
  const digits = writeInt64(replyAt + 5, value);
  if (digits < 10) {
    store<u32>(replyAt, 0x0a0d3024 + ((<u32>digits) << 8));
    writeInt64(replyAt + 4, value);
    store<u16>(replyAt + 4 + digits, CRLF);
    setReplyAt(replyAt + 6 + digits);
    return;
  }
  store<u8>(replyAt, 36);
  store<u32>(replyAt + 1, 0x0a0d3030 + <u32>(digits / 10) + ((<u32>(digits % 10)) << 8));
  store<u16>(replyAt + 5 + digits, CRLF);
  setReplyAt(replyAt + 7 + digits);
}

/** A literal as a bulk string. */
export function replyBulkText(text: string): void {
  const length = <u32>text.length;
  ensureReplySpace(<usize>length + 32);
  store<u8>(replyAt, 36);
  let at = replyAt + 1;
  at += writeInt64(at, length);
  store<u16>(at, CRLF);
  writeText(at + 2, text);
  store<u16>(at + 2 + length, CRLF);
  setReplyAt(at + 4 + length);
}

/** A missing value: `$-1` or RESP3 `_`. */
export function replyNull(): void {
  ensureReplySpace(8);
  if (resp3) {
    store<u16>(replyAt, 0x0d5f);
    store<u8>(replyAt + 2, 10);
    setReplyAt(replyAt + 3);
    return;
  }
  store<u32>(replyAt, 0x0d312d24);
  store<u8>(replyAt + 4, 10);
  setReplyAt(replyAt + 5);
}

/** RESP3 `#t` or `#f`, or an integer. */
export function replyBoolean(isTrue: bool): void {
  if (!resp3) {
    replyInt(<i64>isTrue);
    return;
  }
  ensureReplySpace(8);
  store<u32>(replyAt, isTrue ? 0x0a0d7423 : 0x0a0d6623);
  setReplyAt(replyAt + 4);
}

/** A missing array: `*-1` or RESP3 `_`. */
export function replyNullArray(): void {
  if (resp3) {
    replyNull();
    return;
  }
  ensureReplySpace(8);
  store<u32>(replyAt, 0x0d312d2a);
  store<u8>(replyAt + 4, 10);
  setReplyAt(replyAt + 5);
}

function replyHeader(kind: u8, count: i64): void {
  ensureReplySpace(32);
  store<u8>(replyAt, kind);
  const length = writeInt64(replyAt + 1, count);
  store<u16>(replyAt + 1 + length, CRLF);
  setReplyAt(replyAt + 3 + length);
}

/** `*count`; `count` replies follow. */
export function replyArray(count: i64): void {
  replyHeader(42, count);
}

/** RESP3 `%count`, or an array of twice as many elements. */
export function replyMap(count: i64): void {
  if (resp3) replyHeader(37, count);
  else replyHeader(42, count << 1);
}

/** RESP3 `~count`, or an array. */
export function replySet(count: i64): void {
  replyHeader(resp3 ? 126 : 42, count);
}

/** RESP3 `,value`, or a bulk string, with the shortest text that reads back the same (as Redis 7.2 and later). */
export function replyDouble(value: f64): void {
  ensureReplySpace(96);
  const usesGrisu = Settings.isOn(Setting.ShortestDoubles);
  if (resp3) {
    store<u8>(replyAt, 44);
    const length = writeDouble(replyAt + 1, value, usesGrisu);
    store<u16>(replyAt + 1 + length, CRLF);
    setReplyAt(replyAt + 3 + length);
    return;
  }
  const text = replyAt + 48;
  const length = <u32>writeDouble(text, value, usesGrisu);
  replyBulk(text, length);
}

/** RESP3 `,text`, or a bulk string, for a double that is already text. */
export function replyDoubleText(ptr: usize, length: u32): void {
  if (!resp3) {
    replyBulk(ptr, length);
    return;
  }
  if (!ensureLongReplySpace(<usize>length + 8)) return;
  store<u8>(replyAt, 44);
  copyBytes(replyAt + 1, ptr, length);
  store<u16>(replyAt + 1 + length, CRLF);
  setReplyAt(replyAt + 3 + length);
}

/** Begins an error reply; the caller then writes its text. Counts the error and marks the command as failed. */
export function beginError(): void {
  setCommandFailed();
  ensureReplySpace(1024);
  Stats.add(Stat.ErrorReplies, 1);
  store<u8>(replyAt, 45);
  setReplyAt(replyAt + 1);
}

/** Adds a literal to an error. */
export function errorText(text: string): void {
  ensureReplySpace(<usize>text.length + 64);
  setReplyAt(replyAt + writeText(replyAt, text));
}

/** Returns the number of bytes before the first zero byte. Where Redis formats with `%s`, only these are shown. */
export function cTextLength(ptr: usize, length: u32): u32 {
  let at: u32 = 0;
  while (at < length && load<u8>(ptr + at) != 0) at++;
  return at;
}

/** Adds bytes from the client to an error. Line ends become spaces, because they would break the protocol. */
export function errorBytes(ptr: usize, length: u32): void {
  if (!ensureLongReplySpace(<usize>length + 64)) return;
  for (let at: u32 = 0; at < length; at++) {
    let byte = load<u8>(ptr + at);
    if (byte == 13 || byte == 10) byte = 32;
    store<u8>(replyAt + at, byte);
  }
  setReplyAt(replyAt + length);
}

export function endError(): void {
  ensureReplySpace(8);
  store<u16>(replyAt, CRLF);
  setReplyAt(replyAt + 2);
  Stats.countError(replyMark);
}

/** `-text`, which begins with its error code ("ERR ...", "WRONGTYPE ..."). */
export function replyError(text: string): void {
  beginError();
  errorText(text);
  endError();
}

/**
 * Makes the error that begins `offset` bytes into the reply the whole reply. Only such an error tells the host that a
 * write of a primary or a file has failed here.
 */
export function keepOnlyError(offset: usize): void {
  if (replyLost) return;
  memory.copy(replyMark, replyMark + offset, replyAt - replyMark - offset);
  setReplyAt(replyAt - offset);
}

export function replyOutOfMemory(): void {
  replyError(NO_MEMORY);
}

export function replySyntaxError(): void {
  replyError(SYNTAX);
}

export function replyNotInteger(): void {
  replyError(NOT_INTEGER);
}

export function replyWrongType(): void {
  replyError(WRONG_TYPE);
}

export function replyStringTooLong(): void {
  replyError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

export function replyInvalidExpiry(command: string): void {
  beginError();
  errorText("ERR invalid expire time in '");
  errorText(command);
  errorText("' command");
  endError();
}

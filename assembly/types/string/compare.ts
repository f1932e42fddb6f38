/**
 * Compares a string with a text or a digest, for SET IFEQ and the like. Has the commands DIGEST and DELEX of Redis 8.8,
 * and DELIFEQ of Valkey 9.
 */
import { ValueType } from "../../abi";
import { bytesEqual } from "../../base/bytes";
import { Arg, argc, slot } from "../../base/frame";
import { xxh3 } from "../../base/xxh3";
import { sameIgnoringCase } from "../../command-table";
import {
  currentDatabase,
  isString,
  lookupRead,
  lookupWrite,
  rejectType,
} from "../../keyspace/keyspace";
import { StringView, viewString } from "../../keyspace/string-value";
import { replyBulk, replyError, replyInt, replyNull } from "../../protocol/reply";
import { deleteKey } from "./common";
import { comparisonOption, Option } from "./options";

const DIGEST_LENGTH: u32 = 16;
const digestText: usize = memory.data(DIGEST_LENGTH, 16);

/** Returns the address of the string's digest, in hexadecimal. */
function digestOf(e: usize): usize {
  viewString(e, 0);
  let hash = xxh3(StringView.ptr, StringView.length);
  for (let at: u32 = 0; at < DIGEST_LENGTH; at++, hash <<= 4) {
    const digit = <u32>(hash >> 60);
    store<u8>(digestText + at, <u8>(digit < 10 ? 48 + digit : 87 + digit));
  }
  return digestText;
}

/** Replies an error and returns true when the entry (0: none) is to be compared with a digest of a wrong length. */
export function rejectDigest(e: usize, comparison: u32, argument: u32): bool {
  if (e == 0 || (comparison & Option.ByDigest) == 0 || Arg.length(argument) == DIGEST_LENGTH)
    return false;
  replyError("ERR must be exactly 16 hexadecimal characters");
  return true;
}

/** `comparison` has `Option` bits. A missing string (`e` is 0) differs from everything. */
export function meetsComparison(e: usize, comparison: u32, argument: u32): bool {
  const isEqual = e != 0 && equals(e, (comparison & Option.ByDigest) != 0, argument);
  return isEqual != ((comparison & Option.Unequal) != 0);
}

function equals(e: usize, byDigest: bool, argument: u32): bool {
  if (byDigest) return sameIgnoringCase(digestOf(e), Arg.ptr(argument), DIGEST_LENGTH);
  viewString(e, 0);
  const length = Arg.length(argument);
  return length == StringView.length && bytesEqual(StringView.ptr, Arg.ptr(argument), length);
}

export function digest(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (e == 0) replyNull();
  else if (!rejectType(e, ValueType.String)) replyBulk(digestOf(e), DIGEST_LENGTH);
}

function deleteIf(isWanted: bool, e: usize): void {
  if (isWanted) deleteKey(currentDatabase(), e);
  replyInt(isWanted ? 1 : 0);
}

export function delEx(): void {
  if (argc == 2) {
    const e = lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
    deleteIf(e != 0, e);
  } else if (argc == 4) deleteCompared();
  else replyError("ERR wrong number of arguments for 'delex' command");
}

function deleteCompared(): void {
  const e = lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  const comparison = comparisonOption(2);
  if (e == 0) replyInt(0);
  else if (!isString(e)) replyError("ERR Key should be of string type if conditions are specified");
  else if (comparison == 0) replyError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  else if (!rejectDigest(e, comparison, 3)) deleteIf(meetsComparison(e, comparison, 3), e);
}

export function delIfEq(): void {
  const e = lookupWrite(currentDatabase(), slot, Arg.ptr(1), Arg.length(1));
  if (!rejectType(e, ValueType.String)) deleteIf(meetsComparison(e, Option.Compares, 2), e);
}

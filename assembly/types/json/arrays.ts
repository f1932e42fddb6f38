/** Commands on the arrays in a document. */

import { Arg, argc, commandId, resp3 } from "../../base/frame";
import { Command } from "../../command-ids";
import { isReplayed } from "../../keyspace/import-mode";
import { parseInt64 } from "../../protocol/number";
import { replyInt, replyNull } from "../../protocol/reply";
import { compareJson, Order } from "../../structures/json/compare";
import { elementOf } from "../../structures/json/document";
import { Edits } from "../../structures/json/edit";
import { fromStart, Match } from "../../structures/json/find";
import { Path } from "../../structures/json/path";
import { Fault } from "../../structures/json/scratch";
import { Json, Kind } from "../../structures/json/value";
import {
  changeMatches,
  Doc,
  Given,
  hasAtMost,
  integerArgument,
  pathArgument,
  readMatches,
} from "./common";
import { Format, formatArgument, NEEDS_RESP3, replyInFormat, WRONG_FORMAT } from "./format";

/** The indexes among the arguments. */
let start: i64 = 0;
let stop: i64 = 0;
let format: Format = Format.Strings;

/** Returns the index of the element that is nearest to a given one, or 0. */
function nearestIndex(index: i64, count: u32): u32 {
  return <u32>max<i64>(min<i64>(fromStart(index, count), <i64>count - 1), 0);
}

function elementAt(array: usize, index: u32): usize {
  return elementOf(Doc.root, array, index);
}

export function jsonArrAppend(): void {
  if (pathArgument(2) && Given.parse(3, argc - 3))
    changeMatches(Kind.Array, insert, "json.arrappend");
}

export function jsonArrInsert(): void {
  start = integerArgument(3, 0);
  if (pathArgument(2) && Given.parse(4, argc - 4))
    changeMatches(Kind.Array, insert, "json.arrinsert");
}

function insert(match: Match): void {
  const count = <i64>Json.count(match.value);
  const index = commandId == Command.JsonArrAppend ? count : fromStart(start, count);
  if (index < 0 || index > count) Fault.set("ERR index out of bounds");
  else if (Given.fitAt(match.depth + 1))
    Edits.insert(
      match.value,
      elementAt(match.value, <u32>index),
      Given.offset,
      Given.length,
      Given.count,
    );
  replyInt(count + Given.count);
}

export function jsonArrPop(): void {
  const hasFormat = argc > 3 && Arg.is(2, "format") && !isAtInteger(3);
  const path: u32 = hasFormat ? 4 : 2;
  format = hasFormat ? formatArgument(3) : Format.Strings;
  if (format == Format.String) Fault.set(WRONG_FORMAT);
  if (hasFormat && !resp3 && !isReplayed()) Fault.set(NEEDS_RESP3);
  start = integerArgument(path + 1, -1);
  if (!hasAtMost(path + 2) || !pathArgument(path)) return;
  if (Path.isOld && format != Format.Strings)
    Fault.set("ERR a legacy path (one that does not start with $) works only with FORMAT STRINGS");
  changeMatches(Kind.Array, pop, "json.arrpop");
}

/** `format` may also be an old path, which an index follows. */
function isAtInteger(argument: u32): bool {
  return parseInt64(Arg.ptr(argument), <i32>Arg.length(argument));
}

function pop(match: Match): void {
  const count = Json.count(match.value);
  if (count == 0) {
    replyNull();
    return;
  }
  const element = elementAt(match.value, nearestIndex(start, count));
  Edits.remove(match.value, element, Json.end(element), 1);
  replyInFormat(element, format);
}

export function jsonArrTrim(): void {
  start = integerArgument(3, 0);
  stop = integerArgument(4, 0);
  if (pathArgument(2)) changeMatches(Kind.Array, trim, "json.arrtrim");
}

function trim(match: Match): void {
  const array = match.value;
  const count = Json.count(array);
  const first = start >= <i64>count ? count : nearestIndex(start, count);
  const end = max(first, min(nearestIndex(stop, count) + 1, count));
  Edits.remove(array, Json.body(array), elementAt(array, first), first);
  Edits.remove(array, elementAt(array, end), Json.end(array), count - end);
  replyInt(end - first);
}

export function jsonArrIndex(): void {
  start = integerArgument(4, 0);
  stop = integerArgument(5, 0);
  if (hasAtMost(6) && pathArgument(2) && Given.parse(3, 1) && Doc.search(false))
    readMatches(Kind.Array, replyIndex);
}

function replyIndex(match: Match): void {
  const count = Json.count(match.value);
  const end = stop == 0 ? <i64>count : min<i64>(fromStart(stop, count), count);
  let index = <i64>nearestIndex(start, count);
  let at = elementAt(match.value, <u32>index);
  for (; index < end && compareJson(at, Given.value, true) != Order.Equal; index++)
    at = Json.end(at);
  replyInt(index < end ? index : -1);
}

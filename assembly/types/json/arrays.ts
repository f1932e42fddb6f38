/** Commands on the arrays in a document. */
import { argc, commandId } from "../../base/frame";
import { Command } from "../../command-ids";
import { replyInt, replyNull } from "../../protocol/reply";
import { compareJson, Order } from "../../structures/json/compare";
import { Edits } from "../../structures/json/edit";
import { fromStart, Match } from "../../structures/json/find";
import { Fault, Work } from "../../structures/json/scratch";
import { Json, Kind } from "../../structures/json/value";
import {
  changeMatches,
  Doc,
  Given,
  hasAtMost,
  integerArgument,
  pathArgument,
  readMatches,
  replyValueText,
} from "./common";

/** The indexes among the arguments. */
let start: i64 = 0;
let stop: i64 = 0;

/** Returns the index of the element that is nearest to a given one, or 0. */
function nearestIndex(index: i64, count: u32): u32 {
  return <u32>max<i64>(min<i64>(fromStart(index, count), <i64>count - 1), 0);
}

function elementAt(array: usize, index: u32): usize {
  if (index == Json.count(array)) return Json.end(array);
  Work.spend(index);
  return Json.skip(Json.body(array), index);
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
  start = integerArgument(3, -1);
  if (hasAtMost(4) && pathArgument(2)) changeMatches(Kind.Array, pop, "json.arrpop");
}

function pop(match: Match): void {
  const count = Json.count(match.value);
  if (count == 0) {
    replyNull();
    return;
  }
  const element = elementAt(match.value, nearestIndex(start, count));
  Edits.remove(match.value, element, Json.end(element), 1);
  replyValueText(element);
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

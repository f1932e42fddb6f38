/** Commands that change numbers, strings and booleans. */
import { argc, commandId, resp3 } from "../../base/frame";
import { Command } from "../../command-ids";
import { replyArray, replyBulkText, replyInt, replyNull } from "../../protocol/reply";
import { Build } from "../../structures/json/build";
import { isJsonNumber } from "../../structures/json/compare";
import { Edits } from "../../structures/json/edit";
import { Match } from "../../structures/json/find";
import { floatOf, integerOf, isInt64 } from "../../structures/json/number";
import { Path } from "../../structures/json/path";
import { Fault } from "../../structures/json/scratch";
import { Json, Kind, Tag } from "../../structures/json/value";
import {
  changeMatches,
  Doc,
  Given,
  hasAtMost,
  pathArgument,
  refuseMatches,
  replyNumber,
  replyValueText,
} from "./common";

const OVERFLOW = "ERR numeric overflow";

/** The results form an array in `Scratch.values`, which is the reply. Its header comes last, so edits wait for it. */
export function jsonCalculate(event: string): void {
  if (!pathArgument(2) || !Given.parse(3, 1)) return;
  if (!isJsonNumber(Given.value)) Fault.set("ERR the value is not a number");
  if (!Doc.search(true)) return;
  const start = Build.open(Kind.Array);
  for (let i: u32 = 0; i < Match.count && !Fault.any; i++) {
    if (isJsonNumber(Match.at(i).value)) calculate(Match.at(i).value, Given.value);
    else Build.byte(Tag.Null);
  }
  if (!Build.close(start, Match.count)) return;
  if (resp3) replyArray(Match.count);
  let last: usize = 0;
  let result = Json.body(Build.at(start));
  for (let i: u32 = 0; i < Match.count; i++, result = Json.end(result)) {
    if (isJsonNumber(result)) {
      last = result;
      Edits.replace(Match.at(i), <u32>(result - Build.at(0)));
      if (resp3) replyNumber(result);
    } else if (resp3) replyNull();
  }
  if (Path.isOld && last == 0) refuseMatches(Kind.Integer | Kind.Float);
  else if (!resp3) replyValueText(Path.isOld ? last : Build.at(start));
  Doc.commit(event);
}

/** Two integers give an integer, unless a power is below 0. */
function calculate(value: usize, operand: usize): void {
  const isSum = commandId == Command.JsonNumIncrBy;
  const isPower = commandId == Command.JsonNumPowBy;
  const hasFloat = Json.kind(value) == Kind.Float || Json.kind(operand) == Kind.Float;
  if (hasFloat || (isPower && floatOf(operand) < 0)) {
    const left = floatOf(value);
    const right = floatOf(operand);
    Build.float(isSum ? left + right : isPower ? left ** right : left * right);
  } else if (isInt64(value) && isInt64(operand)) {
    const left = integerOf(value);
    const right = integerOf(operand);
    Build.integer(isSum ? sum(left, right) : isPower ? power(left, right) : product(left, right));
  } else Fault.set(OVERFLOW);
}

function sum(left: i64, right: i64): i64 {
  const result = left + right;
  if (((left ^ result) & (right ^ result)) < 0) Fault.set(OVERFLOW);
  return result;
}

function product(left: i64, right: i64): i64 {
  const result = left * right;
  if (left == -1 ? right == i64.MIN_VALUE : left != 0 && result / left != right)
    Fault.set(OVERFLOW);
  return result;
}

function power(base: i64, times: i64): i64 {
  let result: i64 = 1;
  for (; times > 0; times >>= 1) {
    if ((times & 1) != 0) result = product(result, base);
    if (times > 1) base = product(base, base);
  }
  return result;
}

export function jsonToggle(): void {
  if (pathArgument(2)) changeMatches(Kind.Boolean, toggle, "json.toggle");
}

function toggle(match: Match): void {
  const isTrue = Json.tag(match.value) == Tag.False;
  const source = Build.offset;
  Build.byte(isTrue ? Tag.True : Tag.False);
  Edits.replace(match, source);
  if (Path.isOld) replyBulkText(isTrue ? "true" : "false");
  else replyInt(isTrue ? 1 : 0);
}

export function jsonStrAppend(): void {
  if (!hasAtMost(4) || !pathArgument(argc == 4 ? 2 : argc) || !Given.parse(argc - 1, 1)) return;
  if (Json.kind(Given.value) != Kind.String) Fault.set("ERR the value is not a JSON string");
  changeMatches(Kind.String, appendText, "json.strappend");
}

function appendText(match: Match): void {
  const length = Json.length(Given.value);
  Edits.insert(match.value, Json.end(match.value), Given.offset + Given.length - length, length, 0);
  replyInt(Json.length(match.value) + length);
}

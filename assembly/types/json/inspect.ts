/**
 * JSON commands that report on values, such as their type, length or keys. As in Redis, some of them treat a missing
 * key or path as an error and others do not.
 */
import { Arg, resp3 } from "../../base/frame";
import {
  replyArray,
  replyBulk,
  replyBulkText,
  replyInt,
  replyNull,
  replySimple,
} from "../../protocol/reply";
import { isJsonNumber } from "../../structures/json/compare";
import { findMatches, Match } from "../../structures/json/find";
import { Path } from "../../structures/json/path";
import { Fault, Work } from "../../structures/json/scratch";
import { wordOf } from "../../structures/json/text";
import { Json, Kind } from "../../structures/json/value";
import { ANY_KIND, Doc, hasAtMost, NO_KEY, pathArgument, readMatches, replyNumber } from "./common";

/** Finds the matches of `key [path]` at this argument. Returns false for a missing key, and after a fault. */
function search(argument: u32): bool {
  if (!hasAtMost(argument + 2) || !pathArgument(argument + 1)) return false;
  return Doc.open(argument, false) && findMatches(Doc.root);
}

function describe(kind: Kind, visit: (match: Match) => void): void {
  const exists = search(1);
  if (Path.isOld && (!exists || (kind == Kind.Object && Match.count == 0))) replyNull();
  else if (exists) readMatches(kind, visit);
  else Fault.set(NO_KEY);
}

export function jsonLength(kind: Kind): void {
  describe(kind, replyLength);
}

function replyLength(match: Match): void {
  replyInt(Json.isContainer(match.value) ? Json.count(match.value) : Json.length(match.value));
}

export function jsonObjKeys(): void {
  describe(Kind.Object, replyNames);
}

function replyNames(match: Match): void {
  const end = Json.end(match.value);
  replyArray(Json.count(match.value));
  for (let name = Json.body(match.value); name < end; name = Json.skip(name, 2)) replyResp(name);
}

export function jsonType(): void {
  const exists = search(1);
  if (resp3) replyArray(1);
  if (!exists || (Path.isOld && Match.count == 0)) replyNull();
  else if (Path.isOld) replyKind(Match.at(0));
  else readMatches(ANY_KIND, replyKind);
}

function replyKind(match: Match): void {
  replyBulkText(nameOfKind(Json.kind(match.value)));
}

function nameOfKind(kind: Kind): string {
  switch (kind) {
    case Kind.Null:
      return "null";
    case Kind.Boolean:
      return "boolean";
    case Kind.Integer:
      return "integer";
    case Kind.Float:
      return "number";
    case Kind.String:
      return "string";
    case Kind.Array:
      return "array";
    case Kind.Object:
      return "object";
    default:
      return unreachable();
  }
}

export function jsonResp(): void {
  if (search(1)) readMatches(ANY_KIND, (match: Match): void => replyResp(match.value));
  else replyNull();
}

function replyResp(value: usize): void {
  const kind = Json.kind(value);
  if (!Work.spend(kind == Kind.String ? 1 + (Json.length(value) >> 4) : 1)) return;
  if (kind == Kind.Null) replyNull();
  else if (kind == Kind.Boolean) replySimple(wordOf(value));
  else if (kind == Kind.String) replyBulk(Json.body(value), Json.length(value));
  else if (isJsonNumber(value)) replyNumber(value);
  else {
    const end = Json.end(value);
    replyArray(1 + Json.count(value) * (kind == Kind.Object ? 2 : 1));
    replySimple(kind == Kind.Object ? "{" : "[");
    for (let at = Json.body(value); at < end; at = Json.end(at)) replyResp(at);
  }
}

export function jsonDebug(): void {
  if (Arg.is(1, "help")) {
    replyArray(5);
    replySimple("JSON.DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    replySimple("MEMORY <key> [<path>]");
    replySimple("    Return how many bytes the values at <path> take.");
    replySimple("HELP");
    replySimple("    Prints this help.");
  } else if (search(2))
    readMatches(ANY_KIND, (match: Match): void => replyInt(Json.size(match.value)));
  else if (Path.isOld) replyInt(0);
  else replyArray(0);
}

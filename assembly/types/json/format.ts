/**
 * The FORMAT option of the JSON commands, with which a RESP3 client receives values as native RESP types instead of
 * JSON text.
 */
import { Arg } from "../../base/frame";
import { replyArray, replyBoolean, replyBulk, replyMap, replyNull } from "../../protocol/reply";
import { Fault, Work } from "../../structures/json/scratch";
import { Text } from "../../structures/json/text";
import { Json, Kind, Tag } from "../../structures/json/value";
import { replyNumber, replyText, replyValueText } from "./common";

export const WRONG_FORMAT = "ERR wrong reply format";
export const NEEDS_RESP3 = "ERR FORMAT argument is not supported on RESP2";

export enum Format {
  /** One text for all matches. */
  String,
  /** A text for each. */
  Strings,
  /** Null, booleans and numbers have their types; the others are text. */
  Scalars,
  Expanded,
}

let subject: usize = 0;

export function formatArgument(index: u32): Format {
  if (Arg.is(index, "strings")) return Format.Strings;
  if (Arg.is(index, "expand1")) return Format.Scalars;
  if (Arg.is(index, "expand")) return Format.Expanded;
  if (!Arg.is(index, "string")) Fault.set(WRONG_FORMAT);
  return Format.String;
}

export function replyInFormat(value: usize, format: Format): void {
  const kind = Json.kind(value);
  if (format == Format.Strings) replyValueText(value);
  else if (!Work.spend(kind == Kind.String ? 1 + (Json.length(value) >> 4) : 1)) return;
  else if (kind == Kind.Null) replyNull();
  else if (kind == Kind.Boolean) replyBoolean(Json.tag(value) == Tag.True);
  else if (kind < Kind.String) replyNumber(value);
  else if (format == Format.Scalars) {
    subject = value;
    replyText((): void => Text.value(subject));
  } else if (kind == Kind.String) replyBulk(Json.body(value), Json.length(value));
  else {
    const end = Json.end(value);
    if (kind == Kind.Object) replyMap(Json.count(value));
    else replyArray(Json.count(value));
    for (let at = Json.body(value); at < end; at = Json.end(at)) replyInFormat(at, format);
  }
}

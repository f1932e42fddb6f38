/**
 * Serializes a large JSON document in parts, so that saving it needs little memory and does not block clients. Each
 * part is the text for one range of the stored bytes. Punctuation before a value belongs to the part that contains the
 * value's first byte, and its closing bracket or quote to the part that contains its last byte.
 */
import { byteOf, Char } from "./input";
import { KEPT_BYTES, putByte, putEscaped, Text } from "./text";
import { JSON_DEPTH_MAX, Json, Kind } from "./value";

/**
 * `Text` keeps a whole part, because no stored byte makes seven of text: the most is -1e15 with its comma, 20 for 3.
 */
export const PART_BYTES: u32 = KEPT_BYTES >> 3;

/**
 * For each depth, the element or member at which the last part has ended. Without it, each part would walk from the
 * start.
 */
const stops: usize = memory.data(JSON_DEPTH_MAX * 4, 16);
let ownerOfStops: usize = 0;
let hasStops: bool = false;

let root: usize = 0;
let from: usize = 0;
let to: usize = 0;

/** Leaves the part in `Text`. Each `owner` asks for the parts of an unchanged document in their order. */
export function writeTextPart(document: usize, offset: u32, owner: usize): void {
  hasStops = owner == ownerOfStops;
  ownerOfStops = owner;
  root = document;
  from = document + offset;
  to = document + min(offset + PART_BYTES, Json.size(document));
  Text.measure((): void => putPart(root, Char.End, 0), u64.MAX_VALUE);
  assert(Text.ptr != 0);
}

function putPart(value: usize, separator: Char, depth: u32): void {
  const end = Json.end(value);
  if (end <= from || value >= to) return;
  const kind = Json.kind(value);
  const begins = value >= from;
  if (begins && separator != Char.End) putByte(separator);
  if (kind < Kind.String || (begins && end <= to)) {
    if (begins) Text.value(value);
    return;
  }
  const marks = kind == Kind.String ? '""' : kind == Kind.Array ? "[]" : "{}";
  if (begins) putByte(byteOf(marks, 0));
  if (kind != Kind.String) putChildren(value, depth);
  else if (Json.body(value) < to) putEscaped(max(Json.body(value), from), min(end, to));
  if (end <= to) putByte(byteOf(marks, 1));
}

function putChildren(container: usize, depth: u32): void {
  const first = Json.body(container);
  const end = min(Json.end(container), to);
  const stop = stops + (depth << 2);
  for (let at = hasStops && first < from ? load<usize>(stop) : first; at < end; at = Json.end(at)) {
    store<usize>(stop, at);
    putPart(at, at == first ? Char.End : Char.Comma, depth + 1);
    if (!Json.isObject(container)) continue;
    at = Json.end(at);
    putPart(at, Char.Colon, depth + 1);
  }
}

/** Helpers that write the elements of time series replies, such as values, rows and labels. */
import { copyBytes, writeText } from "../../base/bytes";
import { ensureReplySpace, replyAt, resp3, setReplyAt } from "../../base/frame";
import { writeSampleValue } from "../../protocol/double";
import { replyArray, replyBulk, replyDouble, replyInt, replyMap } from "../../protocol/reply";
import { countLabels, Name } from "../../structures/series/names";
import { word } from "./common";

const CRLF: u16 = 0x0a0d;

/** RESP2 has the value as a simple string. */
export function replyValue(value: f64): void {
  if (resp3) return replyDouble(value);
  ensureReplySpace(64);
  endSimple(writeSampleValue(replyAt + 1, value));
}

/** Replies `word` as a simple string. */
export function replyWord(length: u32): void {
  ensureReplySpace(64);
  copyBytes(replyAt + 1, word, length);
  endSimple(length);
}

function endSimple(length: u32): void {
  writeText(replyAt, "+");
  store<u16>(replyAt + 1 + length, CRLF);
  setReplyAt(replyAt + 3 + length);
}

/** A row is a time, and `width` values. */
export function replyRow(row: usize, width: u32): void {
  replyArray(1 + width);
  replyInt(load<i64>(row));
  for (let i: u32 = 1; i <= width; i++) replyValue(load<f64>(row + (i << 3)));
}

export function replyName(name: Name): void {
  replyBulk(name.bytes, name.length);
}

/** Begins a map, which in RESP2 is an array of arrays. */
export function replyEntries(count: u32): void {
  if (resp3) replyMap(count);
  else replyArray(count);
}

/** Begins an entry with a name and one value. */
export function beginPair(): void {
  if (!resp3) replyArray(2);
}

export function replyLabels(labels: Name): void {
  replyEntries(countLabels(labels));
  for (let label = Name.at(labels.bytes); label.ptr < labels.end; label = label.next.next) {
    beginPair();
    replyName(label);
    replyName(label.next);
  }
}

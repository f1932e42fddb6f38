/**
 * Encodes command replies as the body of a REST response. The body can be six times as long as the replies, so it is
 * written in chunks, up to a size limit.
 */

import { isUtf8 } from "node:buffer";
import { encode } from "@msgpack/msgpack";
import { latin1Text } from "../../base/bytes/bytes.ts";
import type { Content } from "../../base/net/http-messages.ts";
import type { NodeSystem } from "../../node/system.ts";
import { ReplyMark } from "../../resp/reply-ends.ts";
import type { Format } from "./formats.ts";
import { type RawReply, ReplyCursor } from "./raw-reply.ts";
import { unicode } from "./words.ts";

/** A multiple of three, so that base64 needs no padding between two parts. */
const partLength = 48 * 1024;
/** The garbage of writing. Left until the end of the turn, it would be twenty times the body. */
const copiesOfText = 2;
const bytesPerText = 64;

/**
 * Returns the body for one reply, or for the replies of a pipeline. Returns undefined if it needs more than `bytesMax`.
 */
export function contentOf(
  format: Format,
  replies: RawReply | readonly RawReply[],
  bytesMax: number,
  garbage?: NodeSystem["garbage"],
): Content | undefined {
  const isJson = format === "json" || format === "base64";
  const isBatch = typeof replies !== "string";
  const out = new Parts(isJson, bytesMax, garbage);
  if (isBatch && format !== "resp2") out.add(isJson ? "[" : arrayHead(replies.length));
  let count = 0;
  for (const reply of isBatch ? replies : [replies]) {
    if (out.isFull) return undefined;
    if (isJson && count++ > 0) out.add(",");
    if (isJson) writeJson(out, reply, format === "base64");
    else if (format === "msgpack") writePacked(out, reply);
    else out.addLong(reply);
  }
  if (isBatch && isJson) out.add("]");
  return out.finish();
}

/** Takes texts with one character for each byte. In a body of UTF-8, each text must consist of whole characters. */
class Parts {
  private readonly parts: Uint8Array[] = [];
  private text = "";
  private textCount = 0;

  constructor(
    private readonly isUtf8: boolean,
    private roomBytes: number,
    private readonly garbage: NodeSystem["garbage"],
  ) {}

  get isFull(): boolean {
    return this.roomBytes < 0;
  }

  add(text: string): void {
    this.text += text;
    this.textCount++;
    if (this.text.length >= partLength) this.flush();
  }

  addLong(text: string, convert: (part: string) => string = String): void {
    for (let at = 0; at < text.length && !this.isFull; at += partLength)
      this.add(convert(text.slice(at, at + partLength)));
  }

  private flush(): void {
    const bytes = Buffer.from(this.text, "latin1");
    const part = this.isUtf8 && !isUtf8(bytes) ? Buffer.from(bytes.toString()) : bytes;
    this.text = "";
    this.roomBytes -= part.length;
    this.parts.push(part);
    this.garbage?.add(copiesOfText * part.length + bytesPerText * this.textCount);
    this.textCount = 0;
    if (this.parts.length > 1) this.garbage?.collectIfDue();
  }

  finish(): Content | undefined {
    if (this.parts.length === 0 && this.isUtf8) return unicode(this.text);
    this.flush();
    return this.isFull ? undefined : this.parts;
  }
}

/** Integers keep all their digits. */
function writeJson(out: Parts, reply: RawReply, wantsBase64: boolean): void {
  // The SDK takes OK for text only here. Inside of an array it decodes every string.
  const isBase64 = wantsBase64 && reply !== "+OK\r\n";
  const isResult = !reply.startsWith("-");
  const cursor = new ReplyCursor(reply);
  // How many elements each open array still lacks.
  const missing: number[] = [];
  if (isResult) out.add('{"result":');
  do {
    const mark = cursor.next();
    if (cursor.count > 0) {
      out.add("[");
      missing.push(cursor.count);
      continue;
    }
    if (mark === ReplyMark.Array) out.add("[]");
    else if (mark === ReplyMark.Nil) out.add("null");
    else if (mark === ReplyMark.Integer) out.add(cursor.text);
    else if (mark === ReplyMark.Error) {
      out.add('{"error":');
      writeString(out, cursor.text, false);
      out.add("}");
    } else writeString(out, cursor.text, isBase64);
    for (; missing[missing.length - 1] === 1; missing.pop()) out.add("]");
    if (missing.length === 0) break;
    missing.push((missing.pop() as number) - 1);
    out.add(",");
  } while (!out.isFull);
  if (isResult) out.add("}");
}

/** JSON escapes only ASCII, so the other bytes pass as they are. `Parts` replaces those that are not UTF-8. */
function writeString(out: Parts, text: string, isBase64: boolean): void {
  if (text.length <= partLength) {
    out.add(isBase64 ? `"${btoa(text)}"` : JSON.stringify(text));
    return;
  }
  out.add('"');
  if (isBase64) out.addLong(text, btoa);
  else {
    for (let at = 0, end = 0; at < text.length && !out.isFull; at = end) {
      end = characterStart(text, at + partLength);
      out.add(JSON.stringify(text.slice(at, end)).slice(1, -1));
    }
  }
  out.add('"');
}

/** Returns the first offset from `start` on that is not inside a character of UTF-8. */
function characterStart(text: string, start: number): number {
  let at = start;
  while (at < start + 3 && (text.charCodeAt(at) & 0xc0) === 0x80) at++;
  return at;
}

/** The library cannot write an array before it has all elements, so the heads of arrays and values are written here. */
function writePacked(out: Parts, reply: RawReply): void {
  const cursor = new ReplyCursor(reply);
  if (!reply.startsWith("-")) out.add("\x81\xa6result");
  for (let left = 1; left > 0 && !out.isFull; left += cursor.count - 1) {
    const mark = cursor.next();
    const { text } = cursor;
    if (mark === ReplyMark.Array) out.add(arrayHead(cursor.count));
    else if (mark === ReplyMark.Nil) out.add("\xc0");
    else if (mark === ReplyMark.Bulk) {
      const { length } = text;
      out.add(length < 256 ? String.fromCharCode(0xc4, length) : longHead(0xc5, length));
      out.addLong(text);
    } else out.addLong(latin1Text(encode(lineValue(mark, text), packing)));
  }
}

const packing = { useBigInt64: true, initialBufferSize: 16 };

function lineValue(mark: ReplyMark, text: string): unknown {
  if (mark === ReplyMark.Error) return { error: unicode(text) };
  if (mark !== ReplyMark.Integer) return unicode(text);
  // The encoder would write a larger number as a float.
  const number = Number(text);
  return (number | 0) === number ? number : BigInt(text);
}

function arrayHead(count: number): string {
  return count < 16 ? String.fromCharCode(0x90 + count) : longHead(0xdc, count);
}

/** `type` has a length of 16 bits, and the next type one of 32. */
function longHead(type: number, length: number): string {
  const low = [(length >>> 8) & 0xff, length & 0xff];
  if (length < 65536) return String.fromCharCode(type, ...low);
  return String.fromCharCode(type + 1, length >>> 24, (length >>> 16) & 0xff, ...low);
}

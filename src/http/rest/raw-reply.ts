/**
 * Holds and reads the replies for a REST response as raw RESP2. Decoded into objects, short elements would take twenty
 * times as much memory.
 */
import { ReplyMark } from "../../resp/reply-ends.ts";

/** One whole reply, with one character for each byte. */
export type RawReply = string;

export function errorReply(text: string): RawReply {
  return `-${text}\r\n`;
}

/** Returns undefined if the reply is no error. */
export function errorIn(reply: RawReply | undefined): string | undefined {
  return reply?.startsWith("-") ? reply.slice(1, -2) : undefined;
}

/** Goes through the values of a reply. The elements of an array follow it. */
export class ReplyCursor {
  /** Of the last value, unless that is nil or an array. */
  text = "";
  /** The number of elements of the last value. */
  count = 0;
  private at = 0;

  constructor(private readonly reply: RawReply) {}

  next(): ReplyMark {
    const { reply, at } = this;
    const mark: ReplyMark = reply.charCodeAt(at);
    const lineEnd = reply.indexOf("\r\n", at);
    this.text = reply.slice(at + 1, lineEnd);
    this.count = 0;
    this.at = lineEnd + 2;
    if (mark !== ReplyMark.Array && mark !== ReplyMark.Bulk) return mark;
    const length = Number(this.text);
    if (length < 0) return ReplyMark.Nil;
    if (mark === ReplyMark.Array) this.count = length;
    else {
      this.text = reply.slice(this.at, this.at + length);
      this.at += length + 2;
    }
    return mark;
  }

  /** Returns the next value with all its elements. */
  take(): RawReply {
    const start = this.at;
    for (let left = 1; left > 0; left--) {
      this.next();
      left += this.count;
    }
    return this.reply.slice(start, this.at);
  }
}

import { expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { ReplyEnds } from "../../../src/resp/reply-ends.ts";

const replies = [
  "+OK\r\n",
  "+a line feed\nalone ends no line\r\n",
  "-ERR -1 12\r\n",
  ":-5\r\n",
  "$-1\r\n",
  "$0\r\n\r\n",
  "$12\r\n*2\r\n$1\r\n+\r\n\0\r\n",
  "*-1\r\n",
  "*0\r\n",
  "*3\r\n*2\r\n:1\r\n*0\r\n$-1\r\n-no\r\n",
  "%2\r\n+a\r\n~1\r\n,-1.5\r\n+b\r\n_\r\n",
  "|1\r\n+ttl\r\n:3\r\n#t\r\n",
  "=7\r\ntxt:abc\r\n",
  "!3\r\nERR\r\n",
  ">1\r\n(123456789012345678901234567890\r\n",
];

test("every kind of reply ends where it does, in pieces of any length", () => {
  const bytes = latin1(replies.join(""));
  const expected = replies.map((_, index) => replies.slice(0, index + 1).join("").length);
  for (let length = 1; length <= bytes.length; length++) {
    const ends = new ReplyEnds();
    const found: number[] = [];
    for (let start = 0; start < bytes.length; start += length) {
      const end = Math.min(start + length, bytes.length);
      for (let at = ends.find(bytes, start, end); at >= 0; at = ends.find(bytes, at, end))
        found.push(at);
    }
    expect([found, ends.isInvalid]).toEqual([expected, false]);
  }
});

test.each(["HTTP/1.1 400\r\n", "\0\r\n"])("%j is not RESP", (text) => {
  const ends = new ReplyEnds();
  ends.find(latin1(text), 0, text.length);
  expect(ends.isInvalid).toBe(true);
});

import { expect, test } from "bun:test";
import { encode } from "@msgpack/msgpack";
import { latin1, toByteText } from "../../../../src/base/bytes/bytes.ts";
import { contentOf } from "../../../../src/http/rest/content.ts";

const resp = (value) =>
  Array.isArray(value)
    ? `*${value.length}\r\n${value.map(resp).join("")}`
    : `$${value.length}\r\n${value}\r\n`;
const mapped = (value, map) =>
  Array.isArray(value) ? value.map((it) => mapped(it, map)) : map(value);

test("a body that is written in parts equals one that is written at once", () => {
  const long = `${toByteText('😀€"\0')}\xf0\x80`.repeat(6000);
  const value = [
    Array.from({ length: 11 }, (_, shift) => long.slice(shift)),
    [0, 255, 256, 65535, 65536].map((length) => "\x80".repeat(length)),
    [0, 15, 16, 300].map((count) => Array(count).fill([[], "a"])),
  ];
  const whole = {
    json: JSON.stringify({ result: mapped(value, (it) => Buffer.from(it, "latin1").toString()) }),
    base64: JSON.stringify({ result: mapped(value, btoa) }),
    msgpack: encode({ result: mapped(value, latin1) }),
    resp2: latin1(resp(value)),
  };
  for (const [format, body] of Object.entries(whole)) {
    const bytes = Buffer.from(body);
    expect(Buffer.concat(contentOf(format, resp(value), bytes.length)).equals(bytes)).toBe(true);
    expect(contentOf(format, resp(value), bytes.length - 1)).toBeUndefined();
  }
});

test("a short body has the same characters as a long one", () => {
  const value = [toByteText('\ufeffZoë "😀"\n'), "\xe2\x82", '\xac\xc3"\xa9\xff'];
  const result = value.map((it) => Buffer.from(it, "latin1").toString());
  expect(contentOf("json", resp(value), Infinity)).toBe(JSON.stringify({ result }));
});

test("the replies of a pipeline are not written beyond the limit", () => {
  let partCount = 0;
  const garbage = { add: () => partCount++, collectIfDue() {}, collectAbove() {}, collectAll() {} };
  const replies = Array(100).fill(resp("\0".repeat(10_000)));
  expect(contentOf("json", replies, 100_000, garbage)).toBeUndefined();
  expect(partCount).toBeLessThan(5);
});

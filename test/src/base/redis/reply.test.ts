import { expect, test } from "bun:test";
import { utf8Text } from "../../../../src/base/bytes/bytes.ts";
import {
  array,
  bigNumber,
  boolean,
  bulk,
  bulkMap,
  bulks,
  double,
  doubleText,
  encodeReply,
  error,
  integer,
  KeptReply,
  map,
  nullArray,
  nullValue,
  ok,
  push,
  ReplyEncoder,
  type ReplyValue,
  set,
  simple,
  verbatim,
} from "../../../../src/base/redis/reply.ts";

const cases: readonly (readonly [string, ReplyValue, string, string])[] = [
  ["status", ok, "+OK\r\n", "+OK\r\n"],
  ["error", error("ERR no"), "-ERR no\r\n", "-ERR no\r\n"],
  ["error with line breaks", error("ERR a\r\nb"), "-ERR a  b\r\n", "-ERR a  b\r\n"],
  ["bulk has a character for each byte", bulk("\xc3\xa9"), "$2\r\né\r\n", "$2\r\né\r\n"],
  [
    "so has a long text",
    error("\xc3\xa9".repeat(200)),
    `-${"é".repeat(200)}\r\n`,
    `-${"é".repeat(200)}\r\n`,
  ],
  ["empty bulk", bulk(""), "$0\r\n\r\n", "$0\r\n\r\n"],
  ["verbatim", verbatim("hi"), "$2\r\nhi\r\n", "=6\r\ntxt:hi\r\n"],
  ["integer", integer(-5), ":-5\r\n", ":-5\r\n"],
  [
    "64-bit integer",
    integer(2n ** 63n - 1n),
    ":9223372036854775807\r\n",
    ":9223372036854775807\r\n",
  ],
  ["big number", bigNumber(10n ** 20n), `$21\r\n1${"0".repeat(20)}\r\n`, `(1${"0".repeat(20)}\r\n`],
  ["double", double(1.5), "$3\r\n1.5\r\n", ",1.5\r\n"],
  ["true", boolean(true), ":1\r\n", "#t\r\n"],
  ["false", boolean(false), ":0\r\n", "#f\r\n"],
  ["null", nullValue, "$-1\r\n", "_\r\n"],
  ["null array", nullArray, "*-1\r\n", "_\r\n"],
  ["array", bulks(["a", "bc"]), "*2\r\n$1\r\na\r\n$2\r\nbc\r\n", "*2\r\n$1\r\na\r\n$2\r\nbc\r\n"],
  ["set", set([simple("x")]), "*1\r\n+x\r\n", "~1\r\n+x\r\n"],
  ["push", push([integer(1)]), "*1\r\n:1\r\n", ">1\r\n:1\r\n"],
  ["map", bulkMap([["k", integer(1)]]), "*2\r\n$1\r\nk\r\n:1\r\n", "%1\r\n$1\r\nk\r\n:1\r\n"],
  ["nested", array([map([]), array([])]), "*2\r\n*0\r\n*0\r\n", "*2\r\n%0\r\n*0\r\n"],
];

for (const [name, value, resp2, resp3] of cases) {
  test(`reply: ${name}`, () => {
    expect(utf8Text(encodeReply(value, 2))).toBe(resp2);
    expect(utf8Text(encodeReply(value, 3))).toBe(resp3);
  });
}

test("a kept reply is created once for each protocol, and not before it is needed", () => {
  let created = 0;
  const kept = new KeptReply(() => {
    created++;
    return set([integer(7), bulk("seven")]);
  });
  expect(created).toBe(0);
  const items = "2\r\n:7\r\n$5\r\nseven\r\n";
  const text = utf8Text(encodeReply(array([kept, integer(1), kept, kept]), 2));
  expect(text).toBe(`*4\r\n*${items}:1\r\n*${items}*${items}`);
  const pairs = map([1, 2].map((key) => [integer(key), kept] as const));
  expect(utf8Text(encodeReply(pairs, 3))).toBe(`%2\r\n:1\r\n~${items}:2\r\n~${items}`);
  const { buffer, length } = new ReplyEncoder().encode(kept, 3);
  expect(utf8Text(buffer.subarray(0, length))).toBe(`~${items}`);
  expect(created).toBe(2);
});

test("integers have the right digits next to each power of ten and of two", () => {
  const powers = [2, 10].flatMap((base) => Array.from({ length: 54 }, (_, at) => base ** at));
  for (const power of powers.filter(Number.isSafeInteger)) {
    for (const value of [power - 1, power, power + 1, -power]) {
      expect(utf8Text(encodeReply(integer(value), 2))).toBe(`:${value}\r\n`);
    }
  }
});

test("any bytes are encoded unchanged", () => {
  const body = Uint8Array.from({ length: 1000 }, (_, i) => i & 255);
  const encoded = encodeReply(bulk(body), 2);
  expect(encoded.subarray(7, -2)).toEqual(body);
});

test("doubles have the shortest digits, formatted as in Redis 7.2", () => {
  const expected: readonly (readonly [number, string])[] = [
    [0, "0"],
    [-0, "-0"],
    [3, "3"],
    [100000, "100000"],
    [0.1, "0.1"],
    [-2.25, "-2.25"],
    [1e21, "1e+21"],
    [1.5e300, "1.5e+300"],
    [0.000001, "0.000001"],
    [1e-7, "1e-7"],
    [123456789012345680000, "123456789012345680000"],
    [Number.POSITIVE_INFINITY, "inf"],
    [Number.NEGATIVE_INFINITY, "-inf"],
    [Number.NaN, "nan"],
  ];
  for (const [value, text] of expected) expect(doubleText(value)).toBe(text);
});

test("an encoder keeps its buffer for the next reply, unless that has become large", () => {
  const encoder = new ReplyEncoder();
  const encode = (value) => {
    const { buffer, length } = encoder.encode(value, 2);
    return { buffer, text: utf8Text(buffer.subarray(0, length)) };
  };
  const first = encode(integer(1));
  for (const number of [-1, 0, 9, 10, 63, 64, 2 ** 32 + 1, 5n]) {
    expect(encode(integer(number)).text).toBe(`:${number}\r\n`);
  }
  expect(encode(integer(2)).buffer).toBe(first.buffer);
  const long = "x".repeat(100_000);
  expect(encode(bulk(long)).text).toBe(`$100000\r\n${long}\r\n`);
  expect(encode(integer(2)).buffer.length).toBeLessThan(1000);
});

test("bulk strings of every short length", () => {
  const texts = Array.from({ length: 120 }, (_, length) => "x".repeat(length));
  const expected = texts.map((text) => `$${text.length}\r\n${text}\r\n`).join("");
  expect(utf8Text(encodeReply(bulks(texts), 2))).toBe(`*120\r\n${expected}`);
});

test("doubles with many places have an exponent only outside 0.001 to 10000", () => {
  const texts = ["9.999999e-4", "0.0010000001", "9999.9999999", "1.00000000001e+4"];
  for (const text of texts) expect(doubleText(Number(text))).toBe(text);
});

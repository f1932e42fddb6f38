import { expect, test } from "bun:test";
import { encode } from "@msgpack/msgpack";
import { latin1, toByteText, utf8 } from "../../../../src/base/bytes/bytes.ts";
import { restArgumentsMax } from "../../../../src/base/limits.ts";
import { commandsInBody } from "../../../../src/http/rest/bodies.ts";
import { RestRefusal } from "../../../../src/http/rest/refusal.ts";

function read(body: Uint8Array, isMessagePack: boolean, isBatch: boolean) {
  const commands = commandsInBody(body, isMessagePack, isBatch, {
    commandsMax: 100,
    freeBytes: 1e7,
  });
  return commands instanceof RestRefusal ? `${commands.status} ${commands.text}` : commands;
}
const json = (text: string, isBatch = false) => read(utf8(text), false, isBatch);
const packed = (body: Uint8Array, isBatch = false) => read(body, true, isBatch);

test("a number is the argument as it was written", () => {
  const numbers =
    "0 -7 123456789012345 9007199254740993 -9223372036854775808 1.0 0.10 1e3 1E400 -0";
  for (const number of numbers.split(" "))
    expect(json(`["x",${number},true,false]`)).toEqual([["x", number, "true", "false"]]);
});

test("text is UTF-8, and only a byte-order mark before the JSON is skipped", () => {
  const words = ["\ufeffä😀", "\\", '\\"[{', "\0\r\n", ""];
  expect(json(`\ufeff${JSON.stringify([words, ["b"]])}`, true)).toEqual([
    words.map(toByteText),
    ["b"],
  ]);
  expect(read(latin1('["\xff"]'), false, false)).toMatch(/^400 .*not UTF-8/);
});

test.each([
  ["", false, "empty"],
  ["[]", false, "must not be empty"],
  ["[]", true, "no command"],
  ['"GET"', false, "must be an array"],
  ['["GET","k"]', true, "must be an array.*see \\[0\\]"],
  ['[["GET","k"]]', false, "/pipeline"],
  ['["SET","k",null]', false, "not null: see \\[2\\] "],
  ['[["PING"],["SET",null]]', true, "see \\[1\\]\\[1\\] "],
  ['["SET","k",{}]', false, "object"],
  ['["AUTH",secret]', false, "not valid JSON$"],
  ['["GET","k', false, "not valid JSON"],
])("the JSON %j is refused with the cause", (text, isBatch, cause) => {
  expect(json(text, isBatch)).toMatch(new RegExp(`^400 ERR .*${cause}`));
});

test("depth and size are checked before anything is built", () => {
  expect(json("[".repeat(1e6), true)).toMatch(/^400 .*too deeply/);
  expect(packed(latin1("\xdc\xff\xff".repeat(1e5)), true)).toMatch(/^400 .*too deeply/);
  expect(json(`[${"1,".repeat(restArgumentsMax)}1]`)).toStartWith("413 ");
  expect(packed(latin1("\xdd\xff\xff\xff\xff"))).toStartWith("413 ");
});

test("MessagePack has every length of string and binary, and every size of number", () => {
  const texts = [0, 31, 32, 255, 256, 65536].map((length) => "x".repeat(length));
  const numbers = [
    0,
    127,
    128,
    256,
    65536,
    -1,
    -33,
    -129,
    -32769,
    1.5,
    2n ** 63n,
    -(2n ** 63n),
    true,
  ];
  const binary = texts.map((text) => `${text}\xff`);
  const body = encode([[...texts, ...binary.map(latin1), ...numbers], ["ä"]], {
    useBigInt64: true,
  });
  expect(packed(body, true)).toEqual([[...texts, ...binary, ...numbers.map(String)], ["\xc3\xa4"]]);
  expect(packed(encode([0.5], { forceFloat32: true }))).toEqual([["0.5"]]);
  expect(packed(latin1("\x91\xa2\xff\xfe"))).toEqual([["\xff\xfe"]]);
});

test("damaged MessagePack and other types are refused", () => {
  const body = encode(["SET", "k", new Uint8Array(300)]);
  for (let length = 1; length < body.length; length++)
    expect(packed(body.subarray(0, length))).toMatch(/^400 .*not valid MessagePack/);
  expect(packed(latin1("\x91\x01\x01"))).toMatch(/not valid MessagePack/);
  for (const value of [{ a: 1 }, new Date(0)]) expect(packed(encode([value]))).toMatch(/object/);
  expect(packed(encode([null]))).toMatch(/not null/);
});

test("commands and their memory are counted before the body is parsed", () => {
  // No parser would accept these.
  expect(json(`[${'["PING"],'.repeat(101)}`, true)).toMatch(/^413 .*has 101 commands/);
  expect(packed(latin1(`\xdc\0\x65${"\x91\xc1".repeat(101)}`), true)).toMatch(/^413 .*has 101 /);
  expect(json(`[${"1,".repeat(1e5)}`)).toStartWith("503 OOM");
  expect(json("x".repeat(4e6))).toStartWith("503 OOM");
});

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { concat, latin1, latin1Text, utf8 } from "../../../src/base/bytes/bytes.ts";
import { encodeAround, encodeCommand } from "../../../src/resp/command.ts";
import { encodeCommand as encodeIndependently } from "../../support/clients/resp-client.ts";
import { testSeed } from "../../support/run/seed.ts";

const words = fc.array(fc.uint8Array({ maxLength: 300, size: "max" }), { maxLength: 5 });

test("a string counts one byte for each character, and Unicode is given as bytes", () => {
  expect(latin1Text(encodeCommand(["\xe9", utf8("é"), ""]))).toBe(
    "*3\r\n$1\r\n\xe9\r\n$2\r\n\xc3\xa9\r\n$0\r\n\r\n",
  );
});

test("any bytes are encoded alike, as arrays and as strings", async () => {
  const property = fc.property(words, (args) => {
    const expected = latin1(encodeIndependently(args).toString("latin1"));
    expect(encodeCommand(args)).toEqual(expected);
    expect(encodeCommand(args.map(latin1Text))).toEqual(expected);
  });
  await fc.assert(property, { seed: testSeed });
});

test("the parts of a large argument become one argument, without a copy", async () => {
  const property = fc.property(words, words, words, (before, parts, after) => {
    const pieces = encodeAround(before, parts, after);
    expect(concat(pieces)).toEqual(encodeCommand([...before, concat(parts), ...after]));
    for (const part of parts) expect(pieces.includes(part)).toBe(true);
  });
  await fc.assert(property, { seed: testSeed });
});

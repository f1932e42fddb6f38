import { expect, test } from "bun:test";
import { latin1, latin1Text, utf8 } from "../../../../src/base/bytes/bytes.ts";
import { printable, printableUnicode } from "../../../../src/base/text/printable.ts";
import { between, bytesOf, forAll } from "../../../support/run/property.ts";

const unprintable = /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/u;

test("characters stay, except controls, line ends and changes of direction", () => {
  const wrong: number[] = [];
  for (let point = 0; point <= 0x10ffff; point += point < 0x3000 ? 1 : 255) {
    const character = String.fromCodePoint(point).toWellFormed();
    const bytes = latin1Text(utf8(character));
    const expected = unprintable.test(character) ? "_".repeat(bytes.length) : character;
    if (printableUnicode(`a${bytes}b`) !== `a${expected}b`) wrong.push(point);
  }
  expect(wrong).toEqual([]);
});

test("each byte of invalid UTF-8 is replaced", () => {
  const invalid = ["\x80", "\xff", "\xe5\x94", "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"];
  for (const bytes of invalid) {
    expect(printable(`${bytes}\xc3\xa9`)).toBe(`${"_".repeat(bytes.length)}\xc3\xa9`);
  }
});

test("any bytes become valid UTF-8", async () => {
  const strict = new TextDecoder("utf-8", { fatal: true });
  await forAll(2000, bytesOf(24, between(0x78, 0xff)), (bytes) => {
    expect(strict.decode(latin1(printable(latin1Text(bytes))))).not.toMatch(unprintable);
  });
});

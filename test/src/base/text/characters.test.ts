import { expect, test } from "bun:test";
import { escapeByte, trimEnd } from "../../../../src/base/text/characters.ts";

test("a byte is two hex digits after a prefix", () => {
  expect([escapeByte("\n"), escapeByte("\xff", "%")]).toEqual(["\\x0a", "%ff"]);
});

test("only the given characters are removed, and only from the end", () => {
  expect([trimEnd(" a \r\xa0 \r", " \r"), trimEnd("  ", " ")]).toEqual([" a \r\xa0", ""]);
});

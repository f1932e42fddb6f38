import { expect, test } from "bun:test";
import { quote, splitArguments } from "../../../src/config/quoting.ts";
import { forAll, textOf } from "../../support/run/property.ts";

test("words end at whitespace; quoted ones may contain whitespace, escapes and any byte", () => {
  expect(splitArguments("")).toEqual([]);
  expect(splitArguments("  a \t b\v")).toEqual(["a", "b\v"]);
  expect(splitArguments("set \"k y\" 'v \\' w'")).toEqual(["set", "k y", "v ' w"]);
  expect(splitArguments('"\\x41\\xfF\\x4g\\n\\r\\t\\b\\a\\q\\"\\\\"')).toEqual([
    'A\xffx4g\n\r\t\b\x07q"\\',
  ]);
  expect(splitArguments('a"b c"')).toEqual(["ab c"]);
  expect(splitArguments("\"\" ''")).toEqual(["", ""]);
  expect(splitArguments("a\0b c")).toEqual(["a"]);
});

test("unbalanced quotes and text directly after a closing quote are errors", () => {
  for (const line of ['"a', "'a", '"a"b', "'a'b", '"a\\', '"a\\"', '"', "x '"]) {
    expect([line, splitArguments(line)]).toEqual([line, undefined]);
  }
});

test("a line without quotes is split as it is when a quoted word follows", async () => {
  await forAll(500, textOf(19), (text) => {
    const line = text.replace(/["'\0]/g, "\t");
    expect([...(splitArguments(line) ?? []), "x"]).toEqual(splitArguments(`${line} "x"`) ?? []);
  });
});

test("quoted text is split back into the same text", async () => {
  await forAll(500, textOf(19), (text) => {
    expect(splitArguments(`x ${quote(text)} y`)).toEqual(["x", text, "y"]);
  });
});

import { expect, test } from "bun:test";
import {
  hexText,
  indentedJson,
  linesText,
  looksBinary,
} from "../../../../../src/dashboard/page/keys/forms.ts";

test("JSON gets indentation, and keeps its numbers, escapes and repeated names", () => {
  expect(indentedJson('{"a":732189744448016455,"a":[1.0,{},"\\u0041\\",]"]}')).toBe(
    '{\n  "a": 732189744448016455,\n  "a": [\n    1.0,\n    {},\n    "\\u0041\\",]"\n  ]\n}',
  );
  for (const other of ["00014", '"a"', "{a:1}", "[".repeat(3000) + "]".repeat(3000)])
    expect(indentedJson(other)).toBeUndefined();
});

test("text keeps its lines, and shows what is invisible", () => {
  expect(linesText("\xef\xbb\xbf\xc3\xa9\r\n\t\xff")).toBe("\\xef\\xbb\\xbfé\\r\n\t\\xff");
});

test("hex has offsets in the whole value", () => {
  expect(hexText("ab\x00\xffc", 4096, 4)).toBe(
    "00001000  61 62 00 ff  ab..\n00001004  63           c",
  );
});

test("a character that is cut in two does not make text binary", () => {
  const samples = [`a${"\xc3\xa9".repeat(200)}`, "a\r\n", "\xac\xed\x00\x05", "a\xffb"];
  expect(samples.map(looksBinary)).toEqual([false, false, true, true]);
});

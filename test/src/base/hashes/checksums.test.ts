import { expect, test } from "bun:test";
import {
  hasChangedJson,
  wholenessOf,
  withChecksum,
  withJsonChecksum,
} from "../../../../src/base/hashes/checksums.ts";

const text = withChecksum("one\ntwo\n", "#");

test.each([
  [text, "whole"],
  [`${text.slice(0, -1)}    \n\n`, "whole"],
  [`\xef\xbb\xbf${text.replaceAll("\n", "\r\n")}`, "whole"],
  [text.slice(0, -3), "cut"],
  [text.replace(/two.*/s, ""), "cut"],
  [text.replace("two", "too"), "changed"],
  [`${text}three\n`, "changed"],
  [text.replace(/.*\n/, ""), "changed"],
  ["one\ntwo\n", "unproven"],
])("%j is %s", (saved, wholeness) => {
  expect(wholenessOf(saved, "#")).toBe(wholeness);
});

test("JSON is checked by its values, and only if it has a checksum", () => {
  const saved = JSON.stringify(
    withJsonChecksum({ name: "é", list: [1], none: undefined }),
    null,
    2,
  );
  const texts = [saved, saved.replace("1", "9"), '{"name":"x"}', "null"];
  expect(texts.map((each) => hasChangedJson(JSON.parse(each)))).toEqual([
    false,
    true,
    false,
    false,
  ]);
});

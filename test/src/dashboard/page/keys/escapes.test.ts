import { expect, test } from "bun:test";
import { addressOf, hrefTo } from "../../../../../src/dashboard/page/keys/address.ts";
import { bytesIn, draftOf, isEditable } from "../../../../../src/dashboard/page/keys/draft.ts";
import { patternOf } from "../../../../../src/dashboard/page/keys/escapes.ts";
import { forAll, noise, textOf } from "../../../../support/run/property.ts";

const inputs = [
  { label: "Name", form: "name" },
  { label: "Value", form: "value" },
] as const;
const blank = addressOf(new URLSearchParams());

function expectToSurvive(bytes: string): void {
  for (const input of inputs)
    for (const wantsEscapes of [false, true]) {
      const draft = draftOf(input, bytes, wantsEscapes);
      // This is what the fields of a browser do to line ends.
      const text = draft.text.replace(/\r\n?|\n/g, input.form === "value" ? "\n" : "");
      expect(bytesIn(input, { ...draft, text })).toBe(bytes);
    }
  const query = new URL(`http://a/${hrefTo({ ...blank, key: bytes })}`).hash.split(/\?(.*)/)[1];
  expect(addressOf(new URLSearchParams(query)).key).toBe(bytes);
}

test("any bytes come back from a form and from the address", async () => {
  for (const bytes of ["", " a ", "\xef\xbb\xbfa", "a\r\nb\r", "\\x41", "\xed\xa0\x80", "%41+&#?"])
    expectToSurvive(bytes);
  await forAll(100, noise(40), (bytes) => expectToSurvive(Buffer.from(bytes).toString("latin1")));
  await forAll(100, textOf(20, "\\xn4a\r\n\t \xc3\xa9"), expectToSurvive);
});

test("ordinary text is edited as it is, and a stray backslash among escapes is refused", () => {
  expect(draftOf(inputs[1], "caf\xc3\xa9\\\n")).toEqual({ text: "café\\\n", isEscaped: false });
  expect(draftOf(inputs[1], "a\r\n\xff")).toEqual({ text: "a\\r\n\\xff", isEscaped: true });
  for (const text of ["\\", "\\q", "\\x4"])
    expect(() => bytesIn(inputs[0], { text, isEscaped: true })).toThrow("Name: a backslash");
});

test.each([
  ["", "*", undefined, []],
  ["user:?*", "user:?*", undefined, []],
  ["é", "\xc3\xa9", "\xc3\xa9", ["\xc3\xa9"]],
  ["a\\*", "a\\*", "a*", ["a*", "a\\*"]],
  ["\\xff\\x2a", "\\\xff\\*", "\xff*", ["\xff*", "\\xff\\x2a"]],
  ["a:[1]", "a:[1]", undefined, ["a:[1]"]],
])("the pattern %j", (typed, glob, exact, names) => {
  expect(patternOf(typed)).toEqual({ glob, exact, names });
});

test("a large value can be edited only as plain text, and a huge one not at all", () => {
  const values = ["\xff".repeat(100_000), "\xff".repeat(200_000), "a".repeat(1e6), "a".repeat(2e6)];
  expect(values.map(isEditable)).toEqual([true, false, true, false]);
});

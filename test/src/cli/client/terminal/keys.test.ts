/** Decodes what a terminal sends. */
import { expect, test } from "bun:test";
import { decodeKey } from "../../../../../src/cli/client/terminal/keys.ts";

test("keys are taken one by one from what the terminal sends", () => {
  let input = "get \x1b[A\x1b[3~\x1bOH\x1b[1;5D\x12\x1b\x7f";
  const keys: string[] = [];
  while (input !== "") {
    const { key, length } = decodeKey(input);
    keys.push("text" in key ? key.text : `<${key.name}>`);
    input = input.slice(length);
  }
  expect(keys.join("")).toBe("get <up><delete><home><previous-word><search><escape><backspace>");
});

test("a tab with more input behind it was pasted, and is text", () => {
  const keys = ["\tx", "\t\t\r", "\t", "\t\t"].map((input) => decodeKey(input).key);
  expect(keys).toEqual([{ text: "\t" }, { text: "\t\t" }, { name: "tab" }, { name: "tab" }]);
});

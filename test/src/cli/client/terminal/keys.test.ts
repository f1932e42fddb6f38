/** Decodes what a terminal sends. */
import { expect, test } from "bun:test";
import { KeyReader } from "../../../../../src/cli/client/terminal/keys.ts";

/** Each piece is one read. Names of keys are in angle brackets. */
async function keysOf(...pieces) {
  const reader = new KeyReader(async () =>
    pieces.length > 0 ? Buffer.from(pieces.shift()) : undefined,
  );
  const keys: string[] = [];
  for (let key = await reader.next(); key !== undefined; key = await reader.next())
    keys.push("text" in key ? key.text : `<${key.name}>`);
  return keys;
}

test("keys are taken one by one from what the terminal sends", async () => {
  const keys = await keysOf("get \x1b[A\x1b[3~\x1bOH\x1b[1;5D\x1bf\x12\x7f\b\x1b[15~\r\n");
  expect(keys.join("")).toBe(
    "get <up><delete><home><previous-word><next-word><search><backspace><backspace><unknown><enter><enter>",
  );
});

test("a sequence or a character may arrive in parts", async () => {
  expect(await keysOf("\x1b", "[A", [0xc3], [0xa4])).toEqual(["<up>", "ä"]);
});

test("the escape key needs no further input, and the next key is not lost", async () => {
  const later = Promise.withResolvers();
  const reads = [Promise.resolve(Buffer.from("\x1b")), later.promise];
  const reader = new KeyReader(() => reads.shift());
  expect(await reader.next()).toEqual({ name: "escape" });
  const next = reader.next();
  later.resolve(Buffer.from("b"));
  expect(await next).toEqual({ text: "b" });
});

test("pasted text is one key, and includes the tabs that have more input behind them", async () => {
  expect(await keysOf("a😀\tx", "\t\t\r", "\t", "\t\t")).toEqual([
    "a😀\tx",
    "\t\t",
    "<enter>",
    "<tab>",
    "<tab>",
    "<tab>",
  ]);
});

/** Tests which ends of an append-only file count as torn off by a crash. */
import { describe, expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { isTorn } from "../../../src/persistence/aof-tail.ts";

const command = (...words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;

const set = command("SET", "key", "value");
const others = command("INCR", "a").repeat(3);
const transaction = command("MULTI") + set + set + command("EXEC");

function isTornEnd(end: string): boolean {
  const bytes = latin1(`${set}${end}`);
  const read = (at: number, max: number): Uint8Array => bytes.subarray(at, at + max);
  return isTorn({ length: bytes.length, read }, set.length);
}

describe("torn off by a crash", () => {
  test("a command or transaction that ends anywhere, with or without zeros after it", () => {
    for (const whole of [set, transaction, "#TS:1700000000\r\n"]) {
      for (let length = 0; length < whole.length; length++) {
        expect(isTornEnd(whole.slice(0, length))).toBe(true);
        expect(isTornEnd(whole.slice(0, length) + "\0".repeat(5000))).toBe(true);
      }
    }
  });

  test("an argument with lines that look like commands", () => {
    const text = "a\r\n*1\r\n$4\r\nPING\r\nand more, \r\n*nothing\r\n*";
    const whole = command("SET", "key", text);
    for (let length = 0; length < whole.length; length++) {
      // Exactly there, the text cannot be told from a command.
      if (whole.slice(0, length).endsWith("PING\r\n")) continue;
      expect(isTornEnd(whole.slice(0, length))).toBe(true);
    }
  });
});

describe("damaged", () => {
  const long = set.replace("$5", "$500000");

  test.each([
    ["a wrong length that hides the following commands", long + others],
    ["the same, when a crash has torn off the last of them", (long + others).slice(0, -3)],
    ["the same, when another one is damaged", `${long}${others}*2\r\n?${others}`],
    ["two wrong lengths", long + others.replace("$1", "$700000") + others],
    [
      "a hidden command far behind",
      `${long}${"x".repeat(1_048_500)}${" ".repeat(64)}\r\n${others}`,
    ],
    ["a wrong length in a transaction", transaction.replace("$5\r\nvalue", "$5000\r\nvalue")],
    ["a wrong length in a transaction, with more after it", command("MULTI") + long + transaction],
    ["whole commands that were not loaded", set + others],
    ["bytes that are no command", `garbage${set}`],
    ["zeros before a command", `\0\0\0${set}`],
    ["a wrong number of arguments", set.replace("*3", "*2") + others],
  ])("%s", (_, end) => expect(isTornEnd(end)).toBe(false));
});

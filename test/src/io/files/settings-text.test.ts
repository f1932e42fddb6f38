import { expect, test } from "bun:test";
import { readSettingsText } from "../../../../src/io/files/settings-text.ts";

/** Reads an endless repetition of a pattern. Returns the error, and how many megabytes were read. */
function readEndless(pattern: string) {
  let bytes = 0;
  const result = readSettingsText((piece) => {
    Buffer.from(piece.buffer).fill(pattern);
    bytes += piece.length;
    return piece.length;
  });
  return [result.ok ? "" : result.error, Math.floor(bytes / 2 ** 20)];
}

test.each([
  ["one line", "x", "line 1 is longer than 2097152 bytes", 2],
  ["line feeds", "\n", "it has more than 250000 lines", 0],
  ["carriage returns", "\r", "it has more than 250000 lines", 0],
  ["long lines", `${"x".repeat(1023)}\n`, "it is larger than 16777216 bytes", 16],
])("reading stops at the limit: %s", (_, pattern, reason, megabytes) => {
  expect(readEndless(pattern)).toEqual([`${reason}. Check that it is the right file`, megabytes]);
});

test("a file opens with more users than it may have other lines", () => {
  let rest = Buffer.from("user sensor on nopass\n".repeat(300_000));
  const { length } = rest;
  const result = readSettingsText((piece) => {
    const count = rest.copy(piece);
    rest = rest.subarray(count);
    return count;
  });
  expect(result.ok && result.value.length).toBe(length);
});

import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { RecentTexts } from "../../../../src/base/text/recent-texts.ts";

test("texts that share a place are told apart", () => {
  const recent = new RecentTexts();
  for (const text of [
    "abcd1z",
    "abcd1z",
    "abcd2z",
    "a\xffcd1z",
    "abcd1z",
    "aaaaab",
    "aaaaaaa",
    "",
    ...["abc", "axc", "abc", "ab", "a", "\0", "\0\0"],
    "x".repeat(100),
  ]) {
    const bytes = latin1(`<${text}>`);
    expect(recent.decode(bytes, new DataView(bytes.buffer), 1, text.length)).toBe(text);
  }
});

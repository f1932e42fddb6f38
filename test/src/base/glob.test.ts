import { expect, test } from "bun:test";
import { globMatch } from "../../../src/base/glob.ts";

const cases: readonly (readonly [pattern: string, text: string, matches: boolean])[] = [
  ["", "", true],
  ["*", "", true],
  ["a*", "", false],
  ["h?llo", "hello", true],
  ["h?llo", "hllo", false],
  ["h*llo", "heeeello", true],
  ["*a*b*", "xxaxxbxx", true],
  ["*a*b", "ab-a", false],
  ["h[ae]llo", "hallo", true],
  ["h[^e]llo", "hello", false],
  ["h[a-c]llo", "hbllo", true],
  ["h[c-a]llo", "hbllo", true],
  ["h[]llo", "hello", false],
  ["h[^]llo", "hello", true],
  ["h[ae", "ha", true],
  ["h[a\\]]x", "h]x", true],
  ["\\*", "*", true],
  ["\\*", "a", false],
  ["a\\", "a\\", true],
  ["client|*", "client|list", true],
];

for (const [pattern, text, matches] of cases) {
  test(`glob: ${JSON.stringify(pattern)} on ${JSON.stringify(text)} is ${matches}`, () => {
    expect(globMatch(pattern, text)).toBe(matches);
  });
}

test("glob: case is significant unless ignoreCase is set", () => {
  expect(globMatch("GE*", "get")).toBe(false);
  expect(globMatch("GE*", "get", true)).toBe(true);
});

// With an effort that grows exponentially, this would never end.
test("glob: many stars do not need exponential time", () => {
  expect(globMatch("a*".repeat(200), "a".repeat(10_000) + "b".repeat(10_000), false)).toBe(true);
  expect(globMatch(`${"a*".repeat(200)}c`, "a".repeat(20_000), false)).toBe(false);
});

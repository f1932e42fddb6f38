import { expect, test } from "bun:test";
import { GlobSieve, globMatch, globStart } from "../../../../src/base/text/glob.ts";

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

test("the sieve passes each pattern that matches, and none with another start", () => {
  const sieve = new GlobSieve();
  const long = "x".repeat(40);
  const patterns = ["*", "ab*", "a?c", "a[b]c", "a\\bc", "abc", "abcd*", "ba*", `${long}*`];
  const passed = (text: string) => {
    sieve.setText(text);
    return patterns.filter((pattern) => sieve.mayMatch(globStart(pattern)));
  };
  expect(passed(long)).toEqual(["*", `${long}*`]);
  expect(passed("abc")).toEqual(patterns.slice(0, 6));
  expect(passed("")).toEqual(["*"]);
});

import { expect, test } from "bun:test";
import { closestName, didYouMean } from "../../../../src/base/text/spelling.ts";

const names = ["port", "appendonly", "appendfsync", "maxmemory-policy", "-p"];

test.each([
  ["prot", "port"],
  ["--PORT", "port"],
  ["apendonli", "appendonly"],
  ["maxmem", "maxmemory-policy"],
  ["append", undefined],
  ["pxrx", undefined],
  ["-x", undefined],
  ["port", undefined],
])("for %s the suggestion is %p", (word, name) => {
  expect<unknown>(closestName(word, names)).toBe(name);
  expect(didYouMean(word, names)).toBe(name === undefined ? "" : ` Did you mean '${name}'?`);
});

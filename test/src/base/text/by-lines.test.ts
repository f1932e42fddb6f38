import { expect, test } from "bun:test";
import { byLines } from "../../../../src/base/text/by-lines.ts";

test("pieces become whole lines of a bounded length", () => {
  const lines: string[] = [];
  ["a", "b\n12345", "678\nopen"].forEach(byLines(4, (line) => lines.push(line)));
  expect(lines).toEqual(["ab", "1234"]);
});

import { expect, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { isTerminal } from "../../../src/terminal/environment.ts";

test("a terminal is told from other devices and from files", () => {
  const files = ["/dev/ptmx", "/dev/null", import.meta.path].map((path) => openSync(path, "r"));
  expect(files.map(isTerminal)).toEqual([true, false, false]);
  for (const file of files) closeSync(file);
});

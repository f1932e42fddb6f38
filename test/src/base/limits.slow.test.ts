/** Checks that every limit is used. The behaviour at each limit is tested with the file that enforces it. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as limits from "../../../src/base/limits.ts";

test("each stated limit is used by the source", () => {
  const cwd = join(import.meta.dir, "../../../src");
  const names = new RegExp(`\\b(?:${Object.keys(limits).join("|")})\\b`, "g");
  const words = [...new Bun.Glob("**/*.{ts,tsx}").scanSync({ cwd, absolute: true })].flatMap(
    (path) => readFileSync(path, "utf8").match(names) ?? [],
  );
  const isUnused = (name: string): boolean => words.indexOf(name) === words.lastIndexOf(name);
  expect(Object.keys(limits).filter(isUnused)).toEqual([]);
});

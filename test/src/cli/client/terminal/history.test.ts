/** The file with the lines entered before. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { History } from "../../../../../src/cli/client/terminal/history.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-terminal-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("the history keeps the last 100 lines, for the user only", () => {
  const path = join(directory, "history");
  writeFileSync(path, Array.from({ length: 100 }, (_, index) => `echo ${index}\n`).join(""));
  const history = new History(path);
  for (const line of ["ping", "ping"]) history.add(line);
  expect(history.lines).toHaveLength(100);
  expect(readFileSync(path, "utf8")).toEndWith("echo 99\nping\n");
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

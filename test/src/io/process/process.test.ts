/** The title and the signals are tested with whole servers, in `test/src/server/server.slow.test.ts`. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { logWriter, writePidFile } from "../../../../src/io/process/process.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-process-"));
afterAll(() => rmSync(root, { recursive: true }));
const content = (name: string): string => readFileSync(join(root, name), "latin1");

test("the pid file has the ID, or the reason is returned", () => {
  expect(writePidFile(join(root, "pid"))).toBeUndefined();
  expect(content("pid")).toBe(`${process.pid}\n`);
  expect(writePidFile(join(root, "missing/pid"))).toBe("No such file or directory");
});

test("the log continues after a rotation, and after a line that could not be written", () => {
  let name = "log";
  const write = logWriter(() => join(root, name));
  write("one\n");
  write("tw\xf6\n");
  renameSync(join(root, "log"), join(root, "log.1"));
  name = "missing/log";
  write("lost\n");
  name = "log";
  write("three\n");
  expect([content("log.1"), content("log")]).toEqual(["one\ntw\xf6\n", "three\n"]);
});

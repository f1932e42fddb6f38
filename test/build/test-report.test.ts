import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readReport, slowestLines } from "../../build/test-report.ts";
import { runProgram } from "../support/run/programs.ts";

test("a real report gives the results, and one time for each file", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "atoll-report-"));
  try {
    const tests = `describe("group", () => { test("good", () => {}); test.skip("a > b", () => {}); });
      test('"bad"', () => expect(1).toBe(2));`;
    writeFileSync(join(cwd, "one.test.js"), tests);
    const flags = ["--reporter=junit", "--reporter-outfile=report.xml"];
    await runProgram([process.execPath, "test", ...flags], { cwd });
    const report = readReport(readFileSync(join(cwd, "report.xml"), "utf8"));
    expect(report.files[0].seconds).toBeGreaterThan(0);
    expect(report).toEqual({
      passed: 1,
      failed: [expect.stringMatching(/^one.test.js: "bad": .* Expected: 2 Received: 1$/)],
      skipped: ["one.test.js: a > b"],
      files: [{ path: "one.test.js", seconds: expect.any(Number) }],
    });
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

test("the 20 slowest files are named, the slowest first", () => {
  const files = Array.from({ length: 30 }, (_, at) => ({ path: `file${at}`, seconds: at * 5 }));
  const lines = slowestLines(files);
  expect([lines.length, lines[0], lines[1], lines[20]]).toEqual([
    21,
    "the slowest of 30 files:",
    "  145.0 s  file29",
    "   50.0 s  file10",
  ]);
  expect(slowestLines([])).toEqual([]);
});

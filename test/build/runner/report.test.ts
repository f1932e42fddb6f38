import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readReport } from "../../../build/runner/report.ts";
import { runProgram } from "../../support/run/programs.ts";

test("a real report gives the results", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "atoll-report-"));
  try {
    const tests = `describe("group", () => { test("good", () => {}); test.skip("a > b", () => {}); });
      test('"bad"', () => expect(1).toBe(2));`;
    writeFileSync(join(cwd, "one.test.js"), tests);
    const flags = ["--reporter=junit", "--reporter-outfile=report.xml"];
    await runProgram([process.execPath, "test", ...flags], { cwd });
    const report = readReport(readFileSync(join(cwd, "report.xml"), "utf8"));
    expect(report).toEqual({
      passed: 1,
      failed: [expect.stringMatching(/^one.test.js: "bad": .* Expected: 2 Received: 1$/)],
      skipped: ["one.test.js: a > b"],
    });
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

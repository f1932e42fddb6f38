import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { costsPath, readCosts, timingsOf, writeCosts } from "../../../build/runner/costs.ts";

const work = mkdtempSync(join(tmpdir(), "atoll-costs-"));
const path = join(work, "costs.tsv");
afterAll(() => rmSync(work, { recursive: true }));

const busy = { processor: 30, elapsed: 31.5 };
const waiting = { processor: 1, elapsed: 40 };

test("a table keeps the costly files that exist, and survives an editor on Windows", () => {
  const kept = new Map([["test/tidy.test.ts", busy]]);
  const cheap = { processor: 0.1, elapsed: 0.1 };
  writeCosts(
    path,
    new Map([...kept, ["test/deleted.test.ts", busy], ["test/mirror.test.ts", cheap]]),
  );
  expect(readCosts(path)).toEqual(kept);
  writeFileSync(path, `\ufeff${readFileSync(path, "utf8").replaceAll("\n", "\r\n")}`);
  expect(readCosts(path)).toEqual(kept);
});

test("the marker of a merge conflict is reported with its line", () => {
  writeFileSync(path, "1.0\t2.0\ta\n=======\n");
  expect(() => readCosts(path)).toThrow(`line 2 of ${path}`);
});

test("files are scheduled by their processor time, unless they mostly wait", () => {
  const costs = new Map(Object.entries({ busy, waiting }));
  expect(JSON.parse(timingsOf(["busy", "waiting", "cheap"], costs)).files).toEqual({
    busy: 60_000,
    waiting: 40_000,
    cheap: 250,
  });
});

test.each(["quick", "full"])("the table of the %s run can be read", (size) => {
  expect(readCosts(costsPath(size === "full")).size).toBeGreaterThan(0);
});

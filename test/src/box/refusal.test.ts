import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BOX_FILE, REFUSAL_FILE } from "../../../src/box/paths.ts";
import { earlierRefusal, refuseTwin } from "../../../src/box/refusal.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-refusal-"));
  writeFileSync(join(directory, BOX_FILE), "");
});
afterEach(() => rmSync(directory, { recursive: true }));

test("a refusal holds even if its file has lost its contents", () => {
  refuseTwin(directory, { ip: "192.0.2.4", isEstablished: true });
  expect(earlierRefusal(directory)).toContain("the box on 192.0.2.4");
  writeFileSync(join(directory, REFUSAL_FILE), "");
  expect(earlierRefusal(directory)).toContain("another box");
});

test("a refusal ends with the identity that was refused", () => {
  refuseTwin(directory, { ip: "192.0.2.4", isEstablished: true });
  rmSync(join(directory, BOX_FILE));
  expect(earlierRefusal(directory)).toBeUndefined();
  expect(readdirSync(directory)).toEqual([]);
});

test("the operator is told if a refusal cannot be saved", () => {
  expect(refuseTwin(join(directory, BOX_FILE), { ip: "192.0.2.4", isEstablished: true })).toContain(
    "cannot be saved",
  );
});

import { expect, test } from "bun:test";
import { version } from "../../../package.json";
import { atollCommit, atollVersion, gitDirty, gitSha } from "../../../src/base/version.ts";

test("the version is that of package.json", () => {
  expect<string>(atollVersion).toBe(version);
});

test("the sources have no commit, which INFO shows as Redis does", () => {
  expect([atollCommit, gitSha, gitDirty]).toEqual(["unknown", "00000000", 0]);
});

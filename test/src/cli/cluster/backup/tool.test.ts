import { expect, spyOn, test } from "bun:test";
import { backupToolOf } from "../../../../../src/cli/cluster/backup/tool.ts";
import * as check from "../../../../../src/cli/cluster/check/check.ts";

test.each([
  [1, []],
  [2, [expect.stringContaining("may interrupt the restore by moving slots")]],
])("a restore warns of a keeper only if slots can move: %d shards", async (shards, expected) => {
  using _ = spyOn(check, "checkCluster").mockResolvedValue(true);
  const lines = [];
  const nodes = Array.from({ length: shards }, () => ({ keeperState: "healthy" }));
  const output = { printError: (line) => lines.push(line) };
  await backupToolOf({ options: { tls: {} }, nodes, primaries: nodes, output }).checkCluster();
  expect(lines).toEqual(expected);
});

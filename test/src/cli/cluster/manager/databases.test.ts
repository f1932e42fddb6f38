import { expect, test } from "bun:test";
import { forEachDatabase } from "../../../../../src/cli/cluster/manager/databases.ts";

test.each([
  ["ERR DB index is out of range", [0, 1]],
  ["NOPERM no SELECT", undefined],
])("if the third database replies %j, the walk gives %j", async (text, expected) => {
  const call = async (_node, _command, index) =>
    index < 2 ? { type: "status" } : { type: "error", text };
  const manager = { call, tryCall: call, printReplyError() {} };
  expect(await forEachDatabase(manager, { databaseCount: 4 }, async (index) => index)).toEqual(
    expected,
  );
});

import { expect, test } from "bun:test";
import { alignColumns } from "../../../../src/base/text/columns.ts";

test("each column is as wide as its longest cell, and no line ends in spaces", () => {
  const rows = ["box value", "a-long-name 1"].map((row) => row.split(" "));
  expect(alignColumns(rows)).toEqual(["box          value", "a-long-name  1"]);
});

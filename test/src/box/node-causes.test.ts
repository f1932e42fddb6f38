import { expect, test } from "bun:test";
import { nodeCauses } from "../../../src/box/node-causes.ts";

test.each([
  ["aof_enabled:1\r\n", []],
  ["aof_enabled:1\r\naof_is_missing:1\r\n", ["file-missing"]],
])("a node that reports %j has the causes %j", (info, codes) => {
  expect(nodeCauses(info, undefined).map(({ code }) => code)).toEqual(codes);
});

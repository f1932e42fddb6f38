import { expect, test } from "bun:test";
import { isCalledAsTool } from "../../../../src/base/tools/tool-names.ts";

test.each([
  ["/usr/bin/redis-cli", undefined, true],
  ["valkey-benchmark", "-q", true],
  ["atoll", "cluster", true],
  ["atoll", "redis-cli", true],
  ["atoll", undefined, false],
  ["atoll", "cluster.conf", false],
  ["/opt/redis-cli/redis-server", "--port", false],
])("%s %p is a tool: %p", (program, firstWord, isTool) => {
  expect(isCalledAsTool(program, firstWord)).toBe(isTool);
});

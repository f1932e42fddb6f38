import { expect, test } from "bun:test";
import { fixCoverage } from "../../../../../src/cli/cluster/check/fix-coverage.ts";

test("the slots of a durable site are left to its keeper", async () => {
  const lines: string[] = [];
  const manager = {
    nodes: [{ durable: { state: "confirming" }, keeperState: "waiting" }],
    refuse: (line) => {
      lines.push(line);
      return false;
    },
  };
  expect(await fixCoverage(manager, new Set())).toBe(false);
  expect(lines).toEqual([expect.stringContaining("Run atoll recover")]);
});

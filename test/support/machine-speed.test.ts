import { expect, test } from "bun:test";
import { join } from "node:path";
import { slownessOf } from "./machine-speed.ts";
import { runProgram } from "./programs.ts";

test("the factor follows the time of the work, in halves from 1 to 3", () => {
  expect([10, 80, 110, 155, 5000].map(slownessOf)).toEqual([1, 1, 1.5, 2, 3]);
});

test.each([
  ["test", "2.5", "2500"],
  ["production", "2.5", "1000"],
  ["test", "slow", 'ATOLL_SLOWNESS must be a number from 1 to 3, not "slow"'],
])("a second with NODE_ENV=%s and ATOLL_SLOWNESS=%s", async (NODE_ENV, ATOLL_SLOWNESS, text) => {
  const path = JSON.stringify(join(import.meta.dir, "machine-speed.ts"));
  const script = `console.write(String((await import(${path})).scaled(1000)))`;
  const env = { NODE_ENV, ATOLL_SLOWNESS };
  const { output, errors } = await runProgram([process.execPath, "-e", script], { env });
  expect(output + errors).toContain(text);
});

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { slownessOf } from "./machine-speed.ts";
import { runProgram } from "./programs.ts";

test("the factor follows the time of the work, in halves from 1 to 3", () => {
  expect([10, 80, 110, 155, 5000].map(slownessOf)).toEqual([1, 1, 1.5, 2, 3]);
});

test.each([
  ["some.test.ts", "2.5", "a second has 2500 ms"],
  ["benchmark.ts", "2.5", "a second has 1000 ms"],
  ["some.test.ts", "slow", 'ATOLL_SLOWNESS must be a number from 1 to 3, not "slow"'],
])("%s with ATOLL_SLOWNESS=%s", async (name, ATOLL_SLOWNESS, text) => {
  const cwd = mkdtempSync(join(tmpdir(), "atoll-speed-"));
  try {
    const script = `import { scaled } from ${JSON.stringify(join(import.meta.dir, "machine-speed.ts"))};
      console.log("a second has %d ms", scaled(1000));`;
    writeFileSync(join(cwd, name), script);
    const run = await runProgram([process.execPath, name], { cwd, env: { ATOLL_SLOWNESS } });
    expect(run.output + run.errors).toContain(text);
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

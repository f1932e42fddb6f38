/** What the policy assumes about the runtime's compiler. */
import { expect, test } from "bun:test";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { runProgram } from "../../../support/run/programs.ts";

const env = { BUN_JSC_useConcurrentJIT: "0", BUN_JSC_reportBaselineCompileTimes: "1" };

test("a high scale stops the compiler, and a low one starts it again for the same code", async () => {
  const script = `function warm(at) { return at + 1; }
    for (const scale of [1_000_000, 1]) {
      Bun.unsafe.setJITPolicy(scale);
      console.error("scale " + scale);
      for (let at = 0; at < (scale === 1 ? 200 : 100_000); at++) warm(at);
    }`;
  const { errors } = await runProgram([process.execPath, "-e", script], { env });
  expect(errors.match(/scale \d+|Optimized warm/g)).toEqual([
    "scale 1000000",
    "scale 1",
    "Optimized warm",
  ]);
});

test("the executable compiles none of the code of its start", async () => {
  const { code, errors } = await runProgram([await useExecutable(), "up", "--help"], { env });
  expect([code, errors]).toEqual([0, ""]);
});

/** Processors on which the runtime has no SIMD. The engine's own tests run scalar code in `engine-verify`. */

import { expect, test } from "bun:test";
import { join } from "node:path";
import { serveAndCheck } from "./serve-and-check.ts";

const withoutSimd = { BUN_JSC_useWasmSIMD: "0" };

test("BUN_JSC_useWasmSIMD=0 takes SIMD away, and server and tools work without it", async () => {
  const probe = join(import.meta.dir, "../../../src/engine/simd.ts");
  const run = Bun.spawnSync([process.execPath, "-p", `require("${probe}").hasSimd()`], {
    env: withoutSimd,
  });
  expect(run.stdout.toString()).toBe("false\n");
  await serveAndCheck({ env: withoutSimd });
});

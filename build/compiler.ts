/** Calls the AssemblyScript compiler, for the engine and for the bridge to Lua. */
import { join } from "node:path";
import { hasSimd } from "../src/engine/simd.ts";
import { root, runProgram } from "./tools.ts";

/** A draft is not optimized, and so compiles in a third of the time. Only tests use drafts. */
export type Quality = "optimized" | "draft";

const driver = join(root, "build", "asc.mjs");

/** Compiles a module for each list of flags, and returns the files that were read. Throws the compiler's errors. */
export async function compile(
  modules: readonly (readonly string[])[],
  quality: Quality,
): Promise<string[]> {
  // Higher levels take two to six times as long, and the runtime's own compiler produces slower code from their output.
  const level = quality === "draft" ? "-O0" : "-O1";
  // Bun warms up sooner, but Node.js runs the optimizer faster. The compiler itself may need SIMD.
  const runtime = quality === "draft" && hasSimd() ? process.execPath : "node";
  const jobs = modules.map((flags) => JSON.stringify([...flags, level]));
  const { output, errors } = await runProgram([runtime, driver, ...jobs]);
  if (errors.includes("WARNING")) process.stderr.write(errors);
  return [driver, ...JSON.parse(output)];
}

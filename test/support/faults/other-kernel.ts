/**
 * Runs a server under the rules of another kernel, disk or machine. Each file in `kernels/` replaces some functions of
 * the C library, and is loaded before it.
 */
import { test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { outputDirectory } from "../../../build/wasm.ts";
import { missingProgram, unless } from "../run/needs.ts";

/** Like `test`, for those that use `otherKernel`. */
export const testWithCompiler = unless(missingProgram("cc"), test);

/** Compiles `kernels/<name>.c` if necessary. Returns the environment that makes a program use it. */
export function otherKernel(name: string): { LD_PRELOAD: string } {
  const source = join(import.meta.dir, "kernels", `${name}.c`);
  const directory = join(outputDirectory, "kernels");
  const library = join(directory, `${name}-${Bun.hash(readFileSync(source)).toString(36)}.so`);
  if (!existsSync(library)) {
    mkdirSync(directory, { recursive: true });
    // Another test process may be loading the library.
    const fresh = `${library}.${process.pid}.tmp`;
    const run = Bun.spawnSync(["cc", "-shared", "-fPIC", "-Wall", "-o", fresh, source, "-ldl"]);
    if (!run.success) throw new Error(`cannot compile ${source}:\n${run.stderr}`);
    renameSync(fresh, library);
  }
  return { LD_PRELOAD: library };
}

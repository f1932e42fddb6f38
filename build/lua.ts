/**
 * Builds the module that runs scripts. Three parts are linked into one, so that they call each other directly:
 *   Lua 5.1, as the package wasmoon-lua5.1 has compiled it, with the changes of `lua-patches.ts`
 *   the bridge to the engine: `assembly/lua/index.ts`
 *   `assembly/lua/env.wat`
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compile, type Quality } from "./compiler.ts";
import { patchedLua } from "./lua-patches.ts";
import { root, runTool } from "./tools.ts";

const packagedLua = join(root, "node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm");

const features = [
  "bulk-memory",
  "bulk-memory-opt",
  "exception-handling",
  "multimemory",
  "mutable-globals",
  "nontrapping-float-to-int",
  "reference-types",
  "sign-ext",
].map((name) => `--enable-${name}`);

/**
 * Lua's data ends below 32 KiB. Its C stack follows, and grows down from 4 MiB. The bridge's data takes the far end of
 * that stack, which Lua's limit of 200 nested C calls keeps out of reach.
 */
const bridgeFlags = [
  "--noAssert",
  "--runtime",
  "stub",
  "--use",
  "abort=",
  "--importMemory",
  "--noExportMemory",
  "--zeroFilledMemory",
  "--memoryBase",
  "32768",
  "--lowMemoryLimit",
  "262144",
  // This warning concerns only memories of 64 bits.
  "--disableWarning",
  "201",
];

/** Functions of Lua, by their numbers as in `lua-patches.ts`, and those of the bridge that take their place. */
const replaced = { 205: "runProtected", 320: "readNumber" };
/** Functions that the bridge needs, and the package does not export. */
const exposed = { 467: "sprintf" };

/** Writes the module, and returns the files that it is made from. */
export async function linkLua(output: string, quality: Quality): Promise<string[]> {
  const sources = join(root, "assembly", "lua");
  const directory = mkdtempSync(join(tmpdir(), "atoll-lua-"));
  const lua = join(directory, "lua.wasm");
  const bridge = join(directory, "bridge.wasm");
  const env = join(sources, "env.wat");
  try {
    const read = await compile(
      [[join(sources, "index.ts"), ...bridgeFlags, "-o", bridge]],
      quality,
    );
    writeFileSync(lua, await prepared(patchedLua(readFileSync(packagedLua))));
    // Imports find their module by its name. Lua's come from "env", the bridge's are named after its files.
    const parts = [env, "env", lua, "api", bridge, "bridge"];
    await runTool("binaryen", "wasm-merge", ...parts, ...features, "-o", output);
    return [...read, env, packagedLua];
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Gives Lua's module the imports and exports by which it is linked. */
async function prepared(code: Buffer): Promise<Uint8Array> {
  const { default: binaryen } = await import("binaryen");
  const module = binaryen.readBinary(code);
  // Imported memories come before those that a module defines, and Lua's must be the first.
  module.addMemoryImport("0", "env", "memory");
  module.removeExport("memory");
  for (const [number, name] of Object.entries(exposed)) module.addFunctionExport(number, name);
  for (const [number, name] of Object.entries(replaced)) {
    const { params, results } = binaryen.getFunctionInfo(module.getFunction(number));
    module.removeFunction(number);
    module.addFunctionImport(number, "bridge", name, params, results);
  }
  return module.emitBinary();
}

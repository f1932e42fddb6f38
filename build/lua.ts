/**
 * Builds the module that runs scripts. Three parts are linked into one, so that they call each other directly:
 *   Lua 5.1, as the package wasmoon-lua5.1 has compiled it, with the changes of `lua-patches.ts`
 *   the bridge to the engine: `assembly/lua/index.ts`
 *   `assembly/lua/env.wat`
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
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

/** Lua's data begins at 1024. Below lie the words of `LuaWord`, then the bridge's data. */
const bridgeFlags = [
  ...["-O3", "--noAssert", "--runtime", "stub", "--use", "abort="],
  ...["--importMemory", "--noExportMemory", "--memoryBase", "64", "--lowMemoryLimit", "1024"],
];

export async function linkLua(output: string): Promise<void> {
  const sources = join(root, "assembly", "lua");
  const directory = mkdtempSync(join(tmpdir(), "atoll-lua-"));
  const [lua, bridge] = [join(directory, "lua.wasm"), join(directory, "bridge.wasm")];
  const env = join(sources, "env.wat");
  try {
    await runTool(
      "assemblyscript",
      "asc.js",
      join(sources, "index.ts"),
      ...bridgeFlags,
      "-o",
      bridge,
    );
    writeFileSync(lua, await withImportedMemory(patchedLua(readFileSync(packagedLua))));
    // Imports find their module by its name. Lua's come from "env", the bridge's are named after its files.
    const parts = [env, "env", lua, "api", bridge, "bridge"];
    await runTool("binaryen", "wasm-merge", ...parts, ...features, "-o", output);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Imported memories come before those that a module defines, and Lua's must be the first. */
async function withImportedMemory(code: Buffer): Promise<Uint8Array> {
  const { default: binaryen } = await import("binaryen");
  const module = binaryen.readBinary(code);
  module.addMemoryImport("0", "env", "memory");
  module.removeExport("memory");
  return module.emitBinary();
}

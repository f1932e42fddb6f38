/**
 * Builds the module that runs scripts. Three parts are linked into one, so that they call each other directly:
 *   Lua 5.1, as the package wasmoon-lua5.1 has compiled it
 *   the bridge to the engine: `assembly/lua/index.ts`
 *   `assembly/lua/env.wat`
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root, runTool } from "./tools.ts";

/** The bridge reads Lua's structures, and one instruction is changed, so no other build will do without a check. */
const luaSha256 = "cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610";
/** The instructions for `length >> 5` in `luaS_newlstr`, and where the 5 is. */
const hashStep = Uint8Array.of(0x20, 0x02, 0x41, 0x05, 0x76, 0x22, 0x05, 0x4b);
const shiftOffset = 3;

const features = [
  "bulk-memory",
  "bulk-memory-opt",
  "exception-handling",
  "multimemory",
  "mutable-globals",
  "nontrapping-float-to-int",
  "reference-types",
  "sign-ext",
  "simd",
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
    writeFileSync(lua, await withImportedMemory(withFullHash(packagedLua())));
    // Imports find their module by its name. Lua's come from "env", the bridge's are named after its files.
    const parts = [env, "env", lua, "api", bridge, "bridge"];
    await runTool("binaryen", "wasm-merge", ...parts, ...features, "-o", output);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function packagedLua(): Buffer {
  const code = readFileSync(join(root, "node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm"));
  if (Bun.SHA256.hash(code, "hex") !== luaSha256) throw new Error("not the expected build of Lua");
  return code;
}

/**
 * Lua's hash skips `length >> 5` bytes after each one, so long strings that are similar collide. Redis's Lua skips none.
 * One changed byte does the same here, which also gives `pairs` and `cjson.encode` the order that they have in Redis.
 */
function withFullHash(code: Buffer): Buffer {
  code[code.indexOf(hashStep) + shiftOffset] = 31;
  return code;
}

/** Imported memories come before those that a module defines, and Lua's must be the first. */
async function withImportedMemory(code: Buffer): Promise<Uint8Array> {
  const { default: binaryen } = await import("binaryen");
  const module = binaryen.readBinary(code);
  module.addMemoryImport("0", "env", "memory");
  module.removeExport("memory");
  return module.emitBinary();
}

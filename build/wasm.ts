/**
 * Compiles the engine. There are three modules from the same source:
 *   engine.wasm         for the executable: only `assembly/index.ts`
 *   engine-release.wasm the same code with the test exports of `assembly/verify.ts`
 *   engine-verify.wasm  the same as engine-release, with invariant checks and assertions
 * Their only import is the clock. `engine-release` is also searched for parts of AssemblyScript's managed runtime. That
 * needs its text format, which takes two seconds more, so the first build does not do it.
 *
 * A fourth module, lua.wasm, runs scripts: see `lua.ts`.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { linkLua } from "./lua.ts";
import { root, runTool } from "./tools.ts";

export const outputDirectory = join(root, "build", "out");

/** Prints a progress message for the user. */
export type Say = (line: string) => void;

export const quiet: Say = () => {};

const progressEveryMs = 5_000;

type Flavour = "engine" | "engine-release" | "engine-verify";
type WasmModule = Flavour | "lua";

/** The modules in the executable. */
export const serverModules: readonly WasmModule[] = ["engine", "lua"];

const sharedFlags = [
  "--runtime",
  "stub",
  "--enable",
  "simd",
  "--enable",
  "bulk-memory",
  "--initialMemory",
  "1024",
  "--maximumMemory",
  "65536",
];

function flagsOf(flavour: Flavour): string[] {
  const index = join(root, "assembly", "index.ts");
  const verify = join(root, "assembly", "verify.ts");
  // Higher levels take two to six times as long, and the runtime's own compiler produces slower code from their output.
  const release = ["-O1", "--noAssert"];
  switch (flavour) {
    case "engine":
      return [index, ...release];
    case "engine-release":
      return [index, verify, ...release];
    case "engine-verify":
      return [index, verify, "-O1", "--use", "ATOLL_VERIFY=1"];
  }
}

/** Compiles one module. Throws an error with the compiler's messages. */
async function buildWasm(name: WasmModule, say = quiet): Promise<void> {
  mkdirSync(outputDirectory, { recursive: true });
  const wasm = join(outputDirectory, `${name}.wasm`);
  // The file has a temporary name until it is complete, because a test may be reading the old one.
  const fresh = join(outputDirectory, `${name}.${process.pid}.tmp.wasm`);
  const startedAt = new Date();
  const seconds = () => ((Date.now() - startedAt.getTime()) / 1000).toFixed(1);
  say(`compiling ${name === "lua" ? "the bridge to Lua" : "the engine"} (AssemblyScript)...`);
  const progress = setInterval(() => say(`still compiling, ${seconds()} s`), progressEveryMs);
  try {
    await (name === "lua" ? linkLua(fresh) : compileEngine(name, fresh));
    // Sets the time of the start, so that sources edited during the build count as newer.
    utimesSync(fresh, startedAt, startedAt);
    renameSync(fresh, wasm);
  } finally {
    clearInterval(progress);
    for (const path of [fresh, `${fresh}.wat`]) rmSync(path, { force: true });
  }
  say(`${wasm.slice(root.length + 1)} in ${seconds()} s`);
}

async function compileEngine(flavour: Flavour, output: string): Promise<void> {
  const text = flavour === "engine-release" ? `${output}.wat` : undefined;
  const flags = [...flagsOf(flavour), ...sharedFlags, "--use", "abort=", "-o", output];
  if (text !== undefined) flags.push("-t", text);
  const errors = await runTool("assemblyscript", "asc.js", ...flags);
  if (errors.includes("WARNING")) process.stderr.write(errors);
  checkImports(flavour, readFileSync(output));
  if (text !== undefined) checkRuntime(flavour, readFileSync(text, "utf8"));
}

function checkImports(flavour: Flavour, code: Uint8Array<ArrayBuffer>): void {
  const imports = WebAssembly.Module.imports(new WebAssembly.Module(code));
  const found = imports.find(({ name }) => name !== "wallMs");
  if (found === undefined) return;
  throw new Error(`${flavour} imports ${found.module}.${found.name}: the engine must stand alone`);
}

/**
 * Throws when the module contains functions of the managed runtime (`__new`, `__pin`, ...), which means that the source
 * uses it.
 */
function checkRuntime(flavour: Flavour, text: string): void {
  const found = text.match(/\$~lib\/rt\/[a-z]+\/__(?:new|pin|collect|link|renew)/);
  if (found) throw new Error(`${flavour} holds "${found[0]}": the engine must stand alone`);
}

/** Builds the modules that are older than their newest source file. */
export async function buildStale(names: readonly WasmModule[], say = quiet): Promise<void> {
  await Promise.all(
    names.map(async (name) => {
      const builtAt = modifiedAt(join(outputDirectory, `${name}.wasm`));
      if (builtAt < newestSource(name)) await buildWasm(name, say);
    }),
  );
}

/** Returns milliseconds since 1970, or 0 when the file does not exist. */
export function modifiedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function newestSource(name: WasmModule): number {
  const paths = ["build/wasm.ts", "build/lua.ts", ...new Bun.Glob("assembly/**").scanSync(root)];
  paths.push("build/lua-patches.ts");
  // The bridge uses parts of the engine, but not the other way round.
  const used = paths.filter((path) => name === "lua" || !path.includes("/lua"));
  return Math.max(...used.map((path) => modifiedAt(join(root, path))));
}

if (import.meta.main) {
  const wanted = process.argv.slice(2) as WasmModule[];
  try {
    for (const name of wanted.length > 0 ? wanted : serverModules) await buildWasm(name);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}

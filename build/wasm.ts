/**
 * Compiles the engine. There are four modules from the same source:
 *   engine.wasm         for the executable: only `assembly/index.ts`
 *   engine-scalar.wasm  the same without SIMD instructions, for processors on which the runtime has none
 *   engine-release.wasm the same code with the test exports of `assembly/verify.ts`
 *   engine-verify.wasm  the same as engine-release, with invariant checks and assertions. It is scalar, so that the
 *                       engine's tests run both kinds of code.
 * They import only the clock, the limits for replies, and the renewal of views. `engine-release` is also searched for parts of AssemblyScript's managed runtime. That
 * needs its text format, which takes two seconds more, so the first build does not do it.
 *
 * Another module, lua.wasm, runs scripts. It is scalar on every processor: see `lua.ts`.
 */
import {
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { hasSimd } from "../src/engine/simd.ts";
import { withJoinedSegments } from "./data-segments.ts";
import { linkLua } from "./lua.ts";
import { root, runTool } from "./tools.ts";

export const outputDirectory = join(root, "build", "out");

/** Prints a progress message for the user. */
export type Say = (line: string) => void;

export const quiet: Say = () => {};

const progressEveryMs = 5_000;

type Flavour = "engine" | "engine-scalar" | "engine-release" | "engine-verify";
type WasmModule = Flavour | "lua";

/** The modules in the executable. */
export const serverModules: readonly WasmModule[] = ["engine", "engine-scalar", "lua"];

const titles: Readonly<Partial<Record<WasmModule, string>>> = {
  "engine-scalar": "the engine for processors without AVX",
  lua: "the bridge to Lua",
};

/** Returns the path of a module. Where the runtime has no SIMD, `engine-release` is scalar too, in a file of its own. */
export function modulePath(name: WasmModule): string {
  const suffix = name === "engine-release" && !hasSimd() ? "-scalar" : "";
  return join(outputDirectory, `${name}${suffix}.wasm`);
}

/** Returns the path of the engine that a server uses with this runtime. */
export function serverEnginePath(): string {
  return modulePath(hasSimd() ? "engine" : "engine-scalar");
}

const sharedFlags = ["--runtime", "stub", "--enable", "bulk-memory", "--maximumMemory", "65536"];

function flagsOf(flavour: Flavour): string[] {
  const index = join(root, "assembly", "index.ts");
  // In a server, the host chooses the size of the memory.
  const verify = [join(root, "assembly", "verify.ts"), "--initialMemory", "1024"];
  // Higher levels take two to six times as long, and the runtime's own compiler produces slower code from their output.
  const release = ["-O1", "--noAssert"];
  const simd = ["--enable", "simd"];
  switch (flavour) {
    case "engine":
      return [index, ...release, ...simd];
    case "engine-scalar":
      return [index, ...release];
    case "engine-release":
      return [index, ...verify, ...release, ...(hasSimd() ? simd : [])];
    case "engine-verify":
      return [index, ...verify, "-O1", "--use", "ATOLL_VERIFY=1"];
  }
}

/** Compiles one module. Throws an error with the compiler's messages. */
async function buildWasm(name: WasmModule, say = quiet): Promise<void> {
  mkdirSync(outputDirectory, { recursive: true });
  const wasm = modulePath(name);
  // The file has a temporary name until it is complete, because a test may be reading the old one.
  const fresh = join(outputDirectory, `${name}.${process.pid}.tmp.wasm`);
  const startedAt = new Date();
  say(`compiling ${titles[name] ?? "the engine"} (AssemblyScript)...`);
  try {
    await (name === "lua" ? linkLua(fresh) : compileEngine(name, fresh));
    // Sets the time of the start, so that sources edited during the build count as newer.
    utimesSync(fresh, startedAt, startedAt);
    renameSync(fresh, wasm);
  } finally {
    for (const path of [fresh, `${fresh}.wat`]) rmSync(path, { force: true });
  }
  say(`${wasm.slice(root.length + 1)} in ${secondsSince(startedAt)} s`);
}

function secondsSince(start: Date): string {
  return ((Date.now() - start.getTime()) / 1000).toFixed(1);
}

async function compileEngine(flavour: Flavour, output: string): Promise<void> {
  const text = flavour === "engine-release" ? `${output}.wat` : undefined;
  const flags = [...flagsOf(flavour), ...sharedFlags, "--use", "abort=", "-o", output];
  if (text !== undefined) flags.push("-t", text);
  const errors = await runTool("assemblyscript", "asc.js", ...flags);
  if (errors.includes("WARNING")) process.stderr.write(errors);
  writeFileSync(output, withJoinedSegments(readFileSync(output)));
  // Without SIMD, the runtime cannot read `engine`. Its twin has the same imports.
  if (flavour !== "engine" || hasSimd()) checkImports(flavour, readFileSync(output));
  if (text !== undefined) checkRuntime(flavour, readFileSync(text, "utf8"));
}

function checkImports(flavour: Flavour, code: Uint8Array<ArrayBuffer>): void {
  const imports = WebAssembly.Module.imports(new WebAssembly.Module(code));
  const found = imports.find(({ module }) => !["clock", "guard", "views"].includes(module));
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
  const stale = names.filter((name) => modifiedAt(modulePath(name)) < newestSource(name));
  await withProgress(Promise.all(stale.map((name) => buildWasm(name, say))), say);
}

/** Waits for `work`, and says regularly that it continues. */
async function withProgress(work: Promise<unknown>, say: Say): Promise<void> {
  const startedAt = new Date();
  const report = (): void => say(`still compiling, ${secondsSince(startedAt)} s`);
  const progress = setInterval(report, progressEveryMs);
  try {
    await work;
  } finally {
    clearInterval(progress);
  }
}

/** Returns milliseconds since 1970, or 0 when the file does not exist. */
export function modifiedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function newestSource(name: WasmModule): number {
  const paths = ["build/wasm.ts", "build/lua.ts", ...new Bun.Glob("assembly/**").scanSync(root)];
  paths.push("build/lua-patches.ts", "build/data-segments.ts", "build/wasm-bytes.ts");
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

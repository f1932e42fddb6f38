/**
 * Compiles the engine. There are five modules from the same source:
 *   engine.wasm         for the executable: only `assembly/index.ts`
 *   engine-scalar.wasm  the same without SIMD instructions, for processors on which the runtime has none
 *   engine-release.wasm the same code with the test exports of `assembly/verify.ts`
 *   engine-verify.wasm  the same as engine-release, with invariant checks and assertions. It is scalar, so that the
 *                       engine's tests run both kinds of code.
 *   engine-draft.wasm   engine-verify with SIMD and without optimization, which replaces the last two in quick tests
 * They import only the clock, the limits for replies, the renewal of views, and the release of pages. `engine-release`
 * is also searched for parts of AssemblyScript's managed runtime. That needs its text format, which takes two seconds
 * more, so the first build does not do it. `engine-draft` keeps the names of its functions, so it is searched directly.
 *
 * Another module, lua.wasm, runs scripts. It is scalar on every processor: see `lua.ts`.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { hasSimd } from "../src/engine/simd.ts";
import { compile, type Quality } from "./compiler.ts";
import { withJoinedSegments } from "./data-segments.ts";
import { linkLua } from "./lua.ts";
import { isCurrent, produce } from "./outputs.ts";
import { root } from "./tools.ts";

export const outputDirectory = join(root, "build", "out");

/** Prints a progress message for the user. */
export type Say = (line: string) => void;

export const quiet: Say = () => {};

const progressEveryMs = 5_000;

type Flavour = "engine" | "engine-scalar" | "engine-release" | "engine-verify" | "engine-draft";
type WasmModule = Flavour | "lua";

/** The modules in the executable. */
export const serverModules: readonly WasmModule[] = ["engine", "engine-scalar", "lua"];

const titles: Readonly<Partial<Record<WasmModule, string>>> = {
  "engine-scalar": "the engine for processors without AVX",
  lua: "the bridge to Lua",
};

/** Returns the path of a module. Where the runtime has no SIMD, all test builds are scalar, in files of their own. */
export function modulePath(name: WasmModule): string {
  const suffix = ["engine-release", "engine-draft"].includes(name) && !hasSimd() ? "-scalar" : "";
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
  const release = ["--noAssert"];
  const checks = ["--use", "ATOLL_VERIFY=1"];
  const simd = ["--enable", "simd"];
  switch (flavour) {
    case "engine":
      return [index, ...release, ...simd];
    case "engine-scalar":
      return [index, ...release];
    case "engine-release":
      return [index, ...verify, ...release, ...(hasSimd() ? simd : [])];
    case "engine-verify":
      return [index, ...verify, ...checks];
    case "engine-draft":
      return [index, ...verify, ...checks, "--debug", ...(hasSimd() ? simd : [])];
  }
}

/** Compiles Lua, or some flavours of the engine in one process. Throws an error with the compiler's messages. */
async function buildGroup(
  group: "lua" | readonly Flavour[],
  quality: Quality,
  say: Say,
): Promise<void> {
  const names: readonly WasmModule[] = group === "lua" ? [group] : group;
  const outputs = names.map(modulePath);
  const startedAt = new Date();
  for (const name of names) say(`compiling ${titles[name] ?? "the engine"} (AssemblyScript)...`);
  await produce({
    outputs,
    script: import.meta.path,
    variant: quality,
    make: (temporary) => {
      const pathOf = (name: WasmModule): string => temporary(modulePath(name));
      return group === "lua"
        ? linkLua(pathOf(group), quality)
        : compileEngines(group, quality, pathOf);
    },
  });
  for (const path of outputs) say(`${path.slice(root.length + 1)} in ${secondsSince(startedAt)} s`);
}

function secondsSince(start: Date): string {
  return ((Date.now() - start.getTime()) / 1000).toFixed(1);
}

async function compileEngines(
  flavours: readonly Flavour[],
  quality: Quality,
  pathOf: (flavour: Flavour) => string,
): Promise<string[]> {
  const text = `${pathOf("engine-release")}.wat`;
  const modules = flavours.map((flavour) => {
    const flags = [...flagsOf(flavour), ...sharedFlags, "--use", "abort=", "-o", pathOf(flavour)];
    return flavour === "engine-release" ? [...flags, "-t", text] : flags;
  });
  try {
    const read = await compile(modules, quality);
    for (const flavour of flavours) {
      const output = pathOf(flavour);
      writeFileSync(output, withJoinedSegments(readFileSync(output)));
      // Without SIMD, the runtime cannot read `engine`. Its twin has the same imports.
      if (flavour !== "engine" || hasSimd()) checkImports(flavour, readFileSync(output));
      if (flavour === "engine-release") checkRuntime(flavour, readFileSync(text, "utf8"));
      if (flavour === "engine-draft") checkRuntime(flavour, readFileSync(output, "latin1"));
    }
    return read;
  } finally {
    rmSync(text, { force: true });
  }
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
  const found = text.match(/~lib\/rt\/[a-z]+\/__(?:new|pin|collect|link|renew)/);
  if (found)
    throw new Error(
      `${flavour} uses the managed runtime (${found[0]}): remove the "new", Array, Map, ` +
        "closure or string operation from assembly/",
    );
}

/** Builds the modules that are not current. An optimized module also serves as a draft, but not the other way round. */
export async function buildStale(
  names: readonly WasmModule[],
  quality: Quality = "optimized",
  say = quiet,
): Promise<void> {
  const accepted: Quality[] = quality === "draft" ? ["draft", "optimized"] : ["optimized"];
  const stale = names.filter((name) => !accepted.some((each) => isCurrent(modulePath(name), each)));
  // Most of a draft's time goes into warming up the compiler, so all drafts share one process.
  const processes = quality === "draft" ? 1 : availableParallelism();
  const engines = stale.filter((name) => name !== "lua");
  const groups = [...Map.groupBy(engines, (_, index) => index % processes).values()];
  const work = groups.map((group) => buildGroup(group, quality, say));
  if (stale.includes("lua")) work.push(buildGroup("lua", quality, say));
  await withProgress(Promise.all(work), say);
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

if (import.meta.main) {
  const wanted = process.argv.slice(2) as WasmModule[];
  try {
    await buildStale(wanted.length > 0 ? wanted : serverModules);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}

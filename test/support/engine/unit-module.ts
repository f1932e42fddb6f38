/**
 * Loads the test builds of the engine, for tests that call its functions directly. Builds them first if a source
 * file has changed. Every call returns new instances.
 */
import { readFile } from "node:fs/promises";
import { buildStale, modulePath } from "../../../build/wasm.ts";
import { memoize } from "../../../src/base/memoize.ts";
import { EngineMemory } from "../../../src/engine/memory.ts";
import { ReplyGuard } from "../../../src/engine/replies.ts";
import { buildQuality } from "../run/effort.ts";

/** Results of 64 bits are bigint, all others are numbers; booleans are 0 and 1. */
type Exported = (...args: (number | bigint)[]) => number;
type ExportedWide = (...args: (number | bigint)[]) => bigint;

export interface Build {
  readonly name: "engine-release" | "engine-verify";
  readonly exports: Record<string, Exported | undefined>;
  readonly memory: WebAssembly.Memory;
  readonly views: EngineMemory;
  readonly guard: ReplyGuard;
  /** The start of `SCRATCH_BYTES` of zeroed memory. The engine does not use it before it is started. */
  readonly scratch: number;
}

/** Returns an exported function whose result is a double or has at most 32 bits. */
export function entry(build: Build, name: string): Exported {
  const found = build.exports[name];
  if (found === undefined) throw new Error(`${build.name} does not export ${name}`);
  return found;
}

/** Returns an exported function whose result has 64 bits. */
export function wideEntry(build: Build, name: string): ExportedWide {
  return entry(build, name) as unknown as ExportedWide;
}

/** Writes a text or bytes to `at` in the build's memory. Returns the length in bytes. */
export function put(build: Build, at: number, data: string | Uint8Array): number {
  const bytes = typeof data === "string" ? Buffer.from(data) : data;
  build.views.bytes.set(bytes, at);
  return bytes.length;
}

/** Returns a copy of `length` bytes of the build's memory. */
export function take(build: Build, at: number, length: number): Uint8Array {
  return build.views.bytes.slice(at, at + length);
}

/** As `take`, but returns a text with one character per byte. */
export function takeText(build: Build, at: number, length: number): string {
  return Buffer.from(build.memory.buffer, at, length).toString("latin1");
}

/** Bytes at the end of the linear memory that a test may overwrite. */
export const SCRATCH_BYTES = 16 * 1024 * 1024;

const isDraft = buildQuality === "draft";

/** A full run tests both builds. Other runs have only a draft of the build with assertions. */
export const buildNames: readonly Build["name"][] = isDraft
  ? ["engine-verify"]
  : ["engine-release", "engine-verify"];

/** Instances share their module, so that the runtime optimizes its code only once. */
const moduleOf = memoize(async (name: Build["name"]) => {
  await buildStale(isDraft ? ["engine-draft"] : buildNames, buildQuality, console.warn);
  return WebAssembly.compile(await readFile(modulePath(isDraft ? "engine-draft" : name)));
});

/** Returns a new instance of one of `buildNames`. Without `wallMs`, no time passes in a call. */
export async function loadBuild(name = buildNames[0]!, wallMs = () => 0): Promise<Build> {
  const guard = new ReplyGuard();
  const instance = new WebAssembly.Instance(await moduleOf(name), {
    clock: { wallMs },
    guard: guard.imports,
    views: {
      renew: () => views.renew(),
      release: (address: number, length: number) => views.view(address, length).fill(0),
    },
  });
  const views = new EngineMemory(instance.exports);
  const memory = instance.exports["memory"] as WebAssembly.Memory;
  return {
    name,
    exports: instance.exports as Record<string, Exported>,
    memory,
    views,
    guard,
    scratch: memory.buffer.byteLength - SCRATCH_BYTES,
  };
}

/** Returns a new instance for each of `buildNames`. */
export async function loadBuilds(wallMs?: () => number): Promise<Build[]> {
  const builds: Build[] = [];
  for (const name of buildNames) builds.push(await loadBuild(name, wallMs));
  return builds;
}

/**
 * Grows the memory beyond 2 GiB, so that addresses no longer fit into a signed integer. Returns the address at 2 GiB.
 */
export function growPastTwoGib(build: Build): number {
  const pages = build.memory.buffer.byteLength / 65536;
  build.memory.grow(32768 + 64 - pages);
  build.views.renew();
  return 32768 * 65536;
}

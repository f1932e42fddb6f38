/** A server that runs from the sources, or inside a test's process, reads the engine and the page from build/out. */
import { buildPage } from "../../../build/dashboard.ts";
import { buildStale, serverModules } from "../../../build/wasm.ts";
import { buildQuality } from "../run/effort.ts";

let built: Promise<unknown> | undefined;

/** Builds those that are stale, once in each process. */
export function buildServerModules(): Promise<unknown> {
  built ??= Promise.all([buildStale(serverModules, buildQuality, console.warn), buildPage()]);
  return built;
}

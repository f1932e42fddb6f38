/**
 * Sorts test files into pools by what they import. One pool runs at a time. Nodes with short timeouts never
 * run beside the heavy computation of other files, and the size of one pool limits the sites of the whole run.
 */
import { join } from "node:path";
import { memoize } from "../../src/base/memoize.ts";
import { WORKERS } from "../../test/support/run/ports.ts";
import { importsOf, reachableFiles } from "../imports.ts";
import { root } from "../tools.ts";

export type PoolName = "computation" | "servers" | "clusters" | "sites";

export interface Pool {
  readonly name: PoolName;
  readonly processes: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** The test of a box starts its boxes as daemons, without the helper. */
const SITE_FOUNDERS = ["test/support/site/site.ts", "test/src/box/box.slow.test.ts"];
const SERVER_HELPER = join(root, "test/support/servers/server.ts");
const SCALED_TIMES = join(root, "test/support/run/machine-speed.ts");
/**
 * These keep the cores busy with packages, a browser or random commands. Their own nodes have timeouts of 3 s or more.
 */
const HEAVY_FILES = /\.install\.ts$|\.browser\.|^test\/compat\/differential\//;
/**
 * The runtime has room for only a few WebAssembly memories, and collects all garbage whenever that runs short. Most
 * tests of the engine create several. The other pools do without this variable, because their servers would inherit it.
 */
const MANY_ENGINES = { BUN_JSC_maxNumWasmFastMemories: "64" };
const cachedImportsOf = memoize(importsOf);

export function poolOf(file: string): PoolName {
  const reached = reachableFiles(join(root, file), cachedImportsOf);
  if (SITE_FOUNDERS.some((path) => reached.has(join(root, path)))) return "sites";
  if (!reached.has(SERVER_HELPER) && !reached.has(join(root, "build/executable.ts")))
    return "computation";
  if (HEAVY_FILES.test(file)) return "servers";
  // `scaled` marks a timeout that must not run out by accident. The helper of all servers scales only its waits.
  const hasTimeouts = (path: string): boolean =>
    path !== SERVER_HELPER && cachedImportsOf(path).includes(SCALED_TIMES);
  return [...reached].some(hasTimeouts) ? "clusters" : "servers";
}

const SITES_MAX = 4;

/**
 * Returns the pools in the order in which they run. Tests often wait, so a pool has more processes than cores, up to a
 * limit.
 */
export function poolsFor(cores: number): Pool[] {
  // `meter.ts` needs two processes, and there are ports for `WORKERS`.
  const size = (perCore: number, max = WORKERS): number =>
    Math.max(2, Math.min(Math.floor(cores * perCore), max));
  return [
    { name: "computation", processes: size(1.5), env: MANY_ENGINES },
    { name: "sites", processes: size(1.5, SITES_MAX) },
    { name: "clusters", processes: size(2.5) },
    { name: "servers", processes: size(2.5) },
  ];
}

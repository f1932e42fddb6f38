/**
 * Sorts test files into pools by what they import, and says which pools run together. Nodes that time each other out never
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
  /** The number of processes in the earlier pools of the same stage. */
  readonly workerOffset: number;
}

const SERVER_HELPER = join(root, "test/support/servers/server.ts");
const SCALED_TIMES = join(root, "test/support/run/machine-speed.ts");
const cachedImportsOf = memoize(importsOf);

export function poolOf(file: string): PoolName {
  // These mostly compile, compress and emulate. Their nodes have long timeouts.
  if (file.endsWith(".install.ts")) return "servers";
  const reached = reachableFiles(join(root, file), cachedImportsOf);
  if (reached.has(join(root, "test/support/site/site.ts"))) return "sites";
  if (!reached.has(SERVER_HELPER) && !reached.has(join(root, "build/executable.ts")))
    return "computation";
  // `scaled` marks a timeout that must not run out by accident. The helper of all servers scales only its waits.
  const hasTimeouts = (path: string): boolean =>
    path !== SERVER_HELPER && cachedImportsOf(path).includes(SCALED_TIMES);
  return [...reached].some(hasTimeouts) ? "clusters" : "servers";
}

/**
 * Returns the stages of a run. They follow each other, and the pools of a stage run side by side. Tests with servers often
 * wait, so they get more processes than there are cores. There are ports for `WORKERS` processes at a time.
 */
export function stagesFor(cores: number): Pool[][] {
  // `meter.ts` needs two processes.
  const size = (perCore: number, max: number): number =>
    Math.max(2, Math.min(Math.floor(cores * perCore), max));
  const sites = size(1, 3);
  return [
    [{ name: "computation", processes: size(1.5, WORKERS), workerOffset: 0 }],
    [{ name: "servers", processes: size(2.5, WORKERS), workerOffset: 0 }],
    [
      { name: "sites", processes: sites, workerOffset: 0 },
      { name: "clusters", processes: size(2, WORKERS - sites), workerOffset: sites },
    ],
  ];
}

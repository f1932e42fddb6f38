/**
 * The arithmetic by which a machine's memory is divided among its servers. A node uses it for its own limits, and the
 * keeper for the memory plan of a site.
 */
import { engineBytesMin, hostBytesKept } from "./limits.ts";

/** The part of the available memory that the servers plan with. The rest is for sockets, cached files and tools. */
const processShare = 7 / 8;
/** The part of an engine's budget that data may use. The rest is for input, replies, snapshots and fragmentation. */
export const dataShare = 0.8;
/** The part of the budget that data may use in a site if `maxmemory` asks for more than `dataShare`. */
export const stretchedDataShare = 0.9;
/**
 * Data counts as fitting a limit up to this multiple of it. A full node is slightly above its limit, and two copies of
 * the same data are not exactly the same size.
 */
export const fitTolerance = 1.02;

/** What the kernel, systemd, its journal and sshd need, with a little page cache. A limit of a cgroup excludes them. */
export const systemBytes = 80 * 2 ** 20;

/** Returns what the operating system leaves of a machine's memory. A very small machine has a smaller system. */
export function besideSystem(totalBytes: number): number {
  return totalBytes - Math.min(systemBytes, Math.floor(totalBytes / 4));
}

/** The inverse of `besideSystem`. */
export function withSystem(besideBytes: number): number {
  return besideBytes + Math.min(systemBytes, Math.floor(besideBytes / 3));
}

/** Returns the bytes that an engine may allocate in all, if `count` servers share the machine. */
export function engineBudget(machineBytes: number, count: number): number {
  const processBytes = Math.floor((machineBytes / count) * processShare);
  return Math.max(engineBytesMin, processBytes - hostBytesKept);
}

/** Returns the bytes that one server's data may use, if `count` servers share the machine. */
export function dataCeiling(machineBytes: number, count: number): number {
  return Math.floor(engineBudget(machineBytes, count) * dataShare);
}

/**
 * What a busy box needs beside its engines, as measured on bad days. Each node has its runtime. The box adds its own
 * process (22 MB), a tool such as a backup (40 MB), and the plain port and REST on one node. With one or two nodes on
 * 512 MB or more, `engineBudget` leaves that much anyway.
 */
const busyRuntimeBytes = 50 * 2 ** 20;
/** The only node of a box gets all of its load. In the durable mode, its runtime takes 60 to 80 MB. */
const soleRuntimeBytes = 72 * 2 ** 20;
const boxAndToolBytes = 76 * 2 ** 20;
/** The part of its budget that a full engine keeps resident (`assembly/base/pages.ts`). */
const residentShare = 7 / 8;
/** A box that is too small for a heavy load still gets this part of the budget, which works under a light one. */
const tinyBoxShare = 2 / 3;

/** Returns the budget with which `count` nodes fit a box even under a heavy load. It is 0 if their runtimes do not. */
export function safeEngineBudget(boxBytes: number, count: number): number {
  const runtimeBytes = count === 1 ? soleRuntimeBytes : busyRuntimeBytes;
  const safeBytes = ((boxBytes - boxAndToolBytes) / count - runtimeBytes) / residentShare;
  return Math.floor(Math.max(0, Math.min(engineBudget(boxBytes, count), safeBytes)));
}

/** Like `engineBudget`, for the nodes that a box in a site must run. */
export function boxEngineBudget(boxBytes: number, count: number): number {
  const leastBytes = Math.max(engineBytesMin, engineBudget(boxBytes, count) * tinyBoxShare);
  return Math.floor(Math.max(leastBytes, safeEngineBudget(boxBytes, count)));
}

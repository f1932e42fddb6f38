/** Reads the peak memory use of a process, and helps to run servers as if the machine had little memory. */
import { readFileSync, writeFileSync } from "node:fs";
import { attempt } from "../../../src/base/attempt.ts";
import { machineMemory } from "../../../src/io/process/machine-memory.ts";

export const MIB = 1 << 20;

export function peakBytes(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024;
}

/** Returns the resident memory of a process that belongs to no file, or 0 if the process has ended. */
export function anonymousBytes(pid: number): number {
  const status = attempt(() => readFileSync(`/proc/${pid}/status`, "utf8")) ?? "";
  return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024;
}

/** Returns a function that says by how many MiB the peak is above what the process has now. */
export function watchPeak(pid: number): () => number {
  // This resets the peak: proc_pid_clear_refs(5).
  writeFileSync(`/proc/${pid}/clear_refs`, "5");
  const before = peakBytes(pid);
  return () => Math.max(0, peakBytes(pid) - before) / MIB;
}

/** Returns the environment that gives a server about this share of the machine. */
export function machineOf(mebibytes: number): Record<string, string> {
  const { bytes } = machineMemory({ warning() {} });
  return { ATOLL_MEMORY_SHARES: String(Math.round(bytes / (mebibytes * MIB))) };
}

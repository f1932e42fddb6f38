import { readFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";

/**
 * Returns the time since the machine booted. This clock cannot be set, and is the same for all processes on the machine
 * (proc_uptime(5)). There is no fallback if /proc/uptime cannot be read, because in a container sysinfo(2) may count
 * from a different origin.
 */
export function uptimeMs(): number | undefined {
  const seconds = Number.parseFloat(attempt(() => readFileSync("/proc/uptime", "latin1")) ?? "");
  return Number.isFinite(seconds) ? seconds * 1000 : undefined;
}

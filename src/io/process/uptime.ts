import { readFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";

/**
 * The time since the machine has started. Nobody can set it, and all its processes read the same (proc_uptime(5)). There
 * is no substitute if the file cannot be read: in a container, sysinfo(2) may count from another start.
 */
export function uptimeMs(): number | undefined {
  const seconds = Number.parseFloat(attempt(() => readFileSync("/proc/uptime", "latin1")) ?? "");
  return Number.isFinite(seconds) ? seconds * 1000 : undefined;
}

import { readFileSync } from "node:fs";
import { uptime } from "node:os";
import { attempt } from "../../base/attempt.ts";

/** The time since the machine has started. Nobody can set it, and all its processes read the same (proc_uptime(5)). */
export function uptimeMs(): number {
  const text = attempt(() => readFileSync("/proc/uptime", "latin1")) ?? "";
  return (Number.parseFloat(text) || uptime()) * 1000;
}

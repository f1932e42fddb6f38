/** Identifies the running kernel, so that the boxes of a site can tell whether they share a machine. */
import { readFileSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";

/**
 * Returns the random ID that the kernel chooses at each boot (random(4)), or undefined if it is hidden. Unlike the host
 * name and /etc/machine-id, it differs between cloned SD cards, and is the same in the containers of one machine.
 */
export function bootId(): string | undefined {
  const text = attempt(() => readFileSync("/proc/sys/kernel/random/boot_id", "latin1"));
  return text?.match(/^[0-9a-f-]{36}/)?.[0];
}

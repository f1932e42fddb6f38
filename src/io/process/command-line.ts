/** The raw command line of this process, which stays available after a title has overwritten it. */
import { readFileSync } from "node:fs";

let original: string | undefined;

/** Returns the arguments as Latin-1, each followed by a zero byte. Throws without /proc. */
export function rawCommandLine(): string {
  original ??= readFileSync("/proc/self/cmdline", "latin1");
  return original;
}

/**
 * Gives the command-line tools access to their environment variables and current directory, and detects whether they
 * run on a terminal.
 */
import { attempt } from "../base/attempt.ts";

/** Returns the value of `REDISCLI_<name>` or `VALKEYCLI_<name>`. If both are set, the program's own name decides. */
export function clientVariable(
  name: "AUTH" | "CLUSTER_YES" | "HISTFILE" | "RCFILE",
): string | undefined {
  const redis = process.env[`REDISCLI_${name}`];
  const valkey = process.env[`VALKEYCLI_${name}`];
  const isValkey = [process.argv0, process.argv[2]].some((word) => word?.endsWith("valkey-cli"));
  return isValkey ? (valkey ?? redis) : (redis ?? valkey);
}

/** Returns undefined if the directory was deleted. */
export function currentDirectory(): string | undefined {
  return attempt(() => process.cwd());
}

/** The runtime's own test, which `node:tty` uses, too. */
interface Bindings {
  binding(name: "tty_wrap"): { isTTY(file: number): boolean };
}

/** Does what `isatty` of `node:tty` does. To load that module takes a health probe a third longer. */
export function isTerminal(file: number): boolean {
  return (process as unknown as Bindings).binding("tty_wrap").isTTY(file);
}

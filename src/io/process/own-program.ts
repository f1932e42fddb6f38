/** Builds the command line with which this executable starts itself again, as a node, a daemon, a box or a tool. */
import { realpathSync } from "node:fs";
import { resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";

/** Leads to the running program, also after an upgrade has replaced its file. */
export const RUNNING_PROGRAM = "/proc/self/exe";

/**
 * Returns the command line that runs Atoll with these words. During development `program` is Bun, and needs the script.
 */
export function ownCommand(words: readonly string[], program = process.execPath): string[] {
  const isCompiled = Bun.main.startsWith("/$bunfs/");
  return [program, ...(isCompiled ? [] : [Bun.main]), ...words];
}

/** Returns the words with which this process was started. */
export function ownWords(): string[] {
  return process.argv.slice(2);
}

/**
 * Returns the path by which the user started the program, without resolving links: the kernel names a process after
 * that path. The working directory must be the original one.
 */
export function calledPath(): string {
  const { argv0, execPath } = process;
  const called = argv0.includes("/") ? resolve(argv0) : Bun.which(argv0);
  return called !== null && attempt(() => realpathSync(called)) === execPath ? called : execPath;
}

/** Replaces the process by a new run of its command line. It keeps its ID, and the name by which it was called. */
export function execAgain(environment: NodeJS.ProcessEnv, program = calledPath()): void {
  process.execve?.(program, ownCommand(ownWords(), process.argv0), environment);
}

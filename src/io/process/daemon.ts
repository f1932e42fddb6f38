/**
 * `daemonize yes`. The runtime cannot fork, so the same command is started again in the background. It receives through
 * its standard input everything that the first process has read. The first process exits when the second one serves
 * clients. If that fails to start, the first process prints its output.
 */

import { FFIType } from "bun:ffi";
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { enterDirectory, pathBytes } from "../files/path.ts";
import { systemFunctions } from "../system-library.ts";
import { execAgain, ownCommand, ownWords } from "./own-program.ts";
import { missingQuietVariables } from "./quiet-runtime.ts";

/** Set in the environment of the second process. */
const daemonMark = "ATOLL_DAEMON";

/** The daemon writes this last to the pipe to the waiting process. Log lines contain no zero byte. */
const readyMark = "\0";

/** Everything that a start reads. */
export interface StartInput {
  /** The arguments, as bytes. */
  readonly words: readonly string[];
  /** Read only if the arguments request it. */
  readonly standardInput: string | undefined;
  /** Content of the configuration files by absolute path: a pipe cannot be read twice. */
  readonly files: Readonly<Record<string, string>>;
}

/** Returns true in the process that `startDaemon` has started. */
export function isDaemon(): boolean {
  return process.env[daemonMark] === "1";
}

/** Returns the input that the first process has read. Called in the daemon. */
export function receiveInput(): StartInput {
  return JSON.parse(readFileSync(0, "utf8")) as StartInput;
}

/**
 * Starts the daemon and returns the exit code, which is 0 once it is ready. The working directory must be the original
 * one.
 */
export async function startDaemon(input: StartInput): Promise<number> {
  const child = Bun.spawn(ownCommand(ownWords()), {
    detached: true,
    stdin: Buffer.from(JSON.stringify(input)),
    stdout: "pipe",
    stderr: "inherit",
    env: { ...process.env, ...missingQuietVariables(), [daemonMark]: "1" },
    argv0: process.argv0,
  });
  // Reads up to the mark, not up to the end: the runtime may keep the pipe open in the daemon.
  let output = "";
  for await (const chunk of child.stdout) {
    output += latin1Text(chunk);
    if (output.endsWith(readyMark)) return 0;
  }
  writeSync(1, latin1(output));
  return (await child.exited) || 1;
}

/** Replaces this process by a new run of its command, started in `directory`. */
export function runAgain(directory: string): void {
  enterDirectory(directory);
  execAgain(givenEnvironment());
}

/** Returns the environment that the user has given this process, for another program. */
export function givenEnvironment(): NodeJS.ProcessEnv {
  const { [daemonMark]: _, ...environment } = process.env;
  return environment;
}

/** Sets the name by which the program was called, which a fork would have kept. Called in the daemon. */
export function setProcessName(name: string): void {
  try {
    writeFileSync("/proc/self/comm", latin1(name));
  } catch {
    // Only tools that search for processes by name need it.
  }
}

/**
 * Reports success to the waiting process and detaches from the terminal. Called in the daemon. Standard error goes to
 * the log file, if there is one: the runtime reports its own crashes there.
 */
export function reportReady(logPath: string): void {
  try {
    writeSync(1, readyMark);
  } catch {
    // No process waits any more.
  }
  const library = systemFunctions({
    dup2: { args: [FFIType.i32, FFIType.i32], returns: FFIType.i32 },
  });
  const nothing = openSync("/dev/null", "r+");
  for (const stream of [0, 1, 2]) library?.dup2(nothing, stream);
  closeSync(nothing);
  try {
    const log = openSync(pathBytes(logPath), "a");
    library?.dup2(log, 2);
    closeSync(log);
  } catch {
    // There is no log file.
  }
}

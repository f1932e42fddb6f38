/** Runs a tool of this executable as a child process. */

import { existsSync } from "node:fs";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { offerToOomKiller } from "./oom-score.ts";
import { ownCommand, RUNNING_PROGRAM } from "./own-program.ts";

/** What the loader, TLS and the runtime need to work as they do in this process. */
const keptVariables =
  /^(?:LD_LIBRARY_PATH|SSL_CERT_(?:FILE|DIR)|OPENSSL_\w+|BUN_JSC_\w+|MIMALLOC_ARENA_RESERVE)$/;

export interface ToolStart {
  readonly words: readonly string[];
  /** This and the output have one character for each byte. */
  readonly input: string;
  /** The names of further variables that it gets. */
  readonly variables?: RegExp;
  onOutput(text: string): void;
  onErrorOutput(text: string): void;
}

export interface RunningTool {
  /**
   * Resolves when the process has ended and all its output was read. The value is its exit code, or null after a
   * signal.
   */
  readonly ended: Promise<number | null>;
  signal(name: "SIGTERM" | "SIGKILL"): void;
}

/** Uses no shell. Throws the system's error. */
export function startOwnTool(start: ToolStart): RunningTool {
  const program = existsSync(RUNNING_PROGRAM) ? RUNNING_PROGRAM : process.execPath;
  const kept = Object.entries(process.env).filter(
    ([name]) => keptVariables.test(name) || start.variables?.test(name),
  );
  const child = Bun.spawn(ownCommand(start.words, program), {
    // Under a name such as `redis-server` the program is a server.
    argv0: "atoll",
    cwd: "/",
    // With our terminal it would ask there for the password of a key.
    detached: true,
    env: Object.fromEntries(kept),
    stdio: [latin1(start.input), "pipe", "pipe"],
  });
  offerToOomKiller(child.pid);
  const read = async (stream: ReadableStream<Uint8Array>, use: (text: string) => void) => {
    for await (const bytes of stream) use(latin1Text(bytes));
  };
  return {
    ended: Promise.allSettled([
      child.exited,
      read(child.stdout, start.onOutput),
      read(child.stderr, start.onErrorOutput),
    ]).then(() => child.exitCode),
    signal: (name) => child.kill(name),
  };
}

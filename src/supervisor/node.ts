/**
 * Manages one server process for `atoll up` or a box. The supervisor either started that process, or found it already
 * running in the node's directory.
 */

import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { sharingMemory } from "../io/process/machine-memory.ts";
import { missingQuietVariables } from "../io/process/quiet-runtime.ts";
import type { Login } from "../remote/login.ts";
import { RespClient } from "../remote/resp-client.ts";
import type { TlsOptions } from "../remote/tls-options.ts";
import { isError } from "../resp/reply.ts";
import { clearDamage } from "./damaged-files.ts";
import { findProcess, hasOwnNumbers, isSameFile, listensOn, suspension } from "./processes.ts";

export interface NodePlace {
  readonly host: string;
  readonly port: number;
  readonly plainPort?: number | undefined;
  readonly plainSocketPath?: string | undefined;
  readonly sentinelPort?: number | undefined;
  readonly tls?: TlsOptions | undefined;
  /** The node's own directory, as an absolute path. */
  readonly directory: string;
  /** Undefined for a node of a cluster. */
  readonly kind?: "server" | "sentinel";
}

/** Returns the name of the node's configuration file. */
export function configName({ kind }: NodePlace): string {
  return kind === "sentinel" ? "sentinel.conf" : "redis.conf";
}

export interface NodeExit {
  /** `exit code 1` or `killed by SIGKILL`. `it ended` for a process that another `atoll up` had started. */
  readonly how: string;
  /**
   * The line of the node's log that explains the end best. Empty when there is none, and when the process was killed.
   */
  readonly lastLine: string;
  /** True if the process ended by SIGKILL, or in an unknown way. */
  readonly mayBeOomKill: boolean;
}

const LOG = "atoll.log";
const PID = "atoll.pid";
const READY_POLL_MS = 50;
const ALIVE_POLL_MS = 100;

/** A node's process. It has its own session, so that Ctrl-C in the terminal reaches only `atoll up`. */
export class NodeProcess {
  readonly startedAt = Date.now();
  /** Resolves when the process has ended for any reason. */
  readonly exited: Promise<NodeExit>;
  /** Undefined while the process runs. */
  exit: NodeExit | undefined;

  private constructor(
    readonly place: NodePlace,
    readonly pid: number,
    ended: Promise<Omit<NodeExit, "lastLine"> & { readonly isKilled: boolean }>,
    /** Earlier lines are those of other processes. */
    logStart = 0,
  ) {
    this.exited = ended.then(({ isKilled, ...exit }) => {
      attempt(() => rmSync(join(place.directory, PID)));
      // The log may have been cut since.
      const text = this.logFrom(this.logLength < logStart ? 0 : logStart);
      const lastLine = isKilled ? "" : lineThatExplains(text);
      this.exit = { ...exit, lastLine };
      return this.exit;
    });
  }

  /** Starts a node. `command` is the server program with the arguments before the configuration file. */
  static start(
    place: NodePlace,
    command: readonly string[],
    serverArguments: readonly string[],
    nodeCount = 1,
    variables: Readonly<Record<string, string>> = {},
  ): NodeProcess {
    clearDamage(place.directory);
    const log = openSync(join(place.directory, LOG), "a");
    try {
      const logStart = fstatSync(log).size;
      const child = Bun.spawn([...command, configName(place), ...serverArguments], {
        cwd: place.directory,
        env: { ...sharingMemory(nodeCount), ...missingQuietVariables(), ...variables },
        detached: true,
        stdin: "ignore",
        stdout: log,
        stderr: log,
      });
      const ended = child.exited.then((code) => {
        const isKilled = child.signalCode !== null;
        return {
          how: isKilled ? `killed by ${child.signalCode}` : `exit code ${code}`,
          isKilled,
          mayBeOomKill: child.signalCode === "SIGKILL",
        };
      });
      const node = new NodeProcess(place, child.pid, ended, logStart);
      try {
        writeFileSync(join(place.directory, PID), `${child.pid}\n`);
      } catch {
        // The disk is full. Only a later `atoll up` would need this file.
      }
      return node;
    } finally {
      closeSync(log);
    }
  }

  /**
   * Returns the node that the pid file names, if it runs. A shell may have that number and that directory, too. But
   * only the node writes to the log, or listens on the port if it was started by hand.
   */
  static find(place: NodePlace): NodeProcess | undefined {
    const pid = attempt(() => pidIn(place.directory));
    if (pid === undefined || !hasOwnNumbers() || !worksIn(pid, place)) return undefined;
    return writesLog(pid, place) || listensOn(pid, place.port)
      ? NodeProcess.adopt(place, pid)
      : undefined;
  }

  /**
   * Like `find`, but does not rely on the pid file. That is missing if the process that started the node was killed
   * just then, and has another number if the node runs in a container.
   */
  static search(place: NodePlace): NodeProcess | undefined {
    const found = NodeProcess.find(place);
    if (found !== undefined || !existsSync(join(place.directory, LOG))) return found;
    const pid = findProcess((each) => worksIn(each, place) && writesLog(each, place));
    return pid === undefined ? undefined : NodeProcess.adopt(place, pid);
  }

  private static adopt(place: NodePlace, pid: number): NodeProcess {
    const ended = async () => {
      while (worksIn(pid, place)) await Bun.sleep(ALIVE_POLL_MS);
      return { how: "it ended", isKilled: false, mayBeOomKill: true };
    };
    return new NodeProcess(place, pid, ended());
  }

  /**
   * Returns the process ID of a node that `find` cannot see, because it belongs to another user. After a reboot any
   * process may have the ID in the file, so the node must also reply.
   */
  static async findForeign(place: NodePlace): Promise<number | undefined> {
    const pid = attempt(() => pidIn(place.directory));
    if (pid === undefined || !existsSync(`/proc/${pid}`)) return undefined;
    if (attempt(() => statSync(`/proc/${pid}/cwd`)) !== undefined) return undefined;
    return (await conditionOf(place)) === "silent" ? undefined : pid;
  }

  get name(): string {
    return `${this.place.host}:${this.place.port}`;
  }

  get logPath(): string {
    return join(this.place.directory, LOG);
  }

  /** The current size of the log in bytes. */
  get logLength(): number {
    return attempt(() => statSync(this.logPath).size) ?? 0;
  }

  /** Returns the log from `offset` on, or only its end when that is too long. */
  logFrom(offset: number): string {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(this.logPath, "r");
      const start = Math.max(offset, this.logLength - LOG_TAIL_BYTES);
      const bytes = Buffer.alloc(LOG_TAIL_BYTES);
      return bytes.toString("utf8", 0, readSync(descriptor, bytes, 0, bytes.length, start));
    } catch {
      return "";
    } finally {
      if (descriptor !== undefined) closeSync(descriptor);
    }
  }

  /** Asks the server to save its data and exit. Does not wait for it. */
  terminate(): void {
    if (this.exit !== undefined) return;
    try {
      process.kill(this.pid, "SIGTERM");
    } catch {
      // The process has just ended.
    }
  }

  /**
   * Waits until the node replies to PING. Throws when the process ends or has not replied for `withinMs`. The time for
   * loading data is not limited. A node with a password tells only after a `login` that it is still loading.
   */
  async ready(withinMs: number, login: Login = {}): Promise<void> {
    let deadline = Date.now() + withinMs;
    while (this.exit === undefined) {
      const condition = await conditionOf(this.place, login);
      if (condition === "ready") return;
      if (condition === "loading") deadline = Date.now() + withinMs;
      if (Date.now() > deadline) {
        const silence = `does not reply after ${Math.round(withinMs / 1000)} s; see ${this.logPath}`;
        throw new Error(`node ${this.name} ${suspension(this.pid) ?? silence}`);
      }
      await Promise.race([Bun.sleep(READY_POLL_MS), this.exited]);
    }
    throw new Error(`node ${this.name} stopped while starting ${this.exitText(this.exit)}`);
  }

  /** Returns how the node responds to PING. It is silent, for example, while it saves at its end. */
  condition(): Promise<Condition> {
    return conditionOf(this.place);
  }

  /** Returns a text with how and why the process has ended, and the path of its log. */
  exitText({ how, lastLine }: NodeExit): string {
    return `(${how})${lastLine === "" ? "" : `: ${lastLine}`}; see ${this.logPath}`;
  }
}

type Condition = "ready" | "loading" | "silent";

async function conditionOf(place: NodePlace, login: Login = {}): Promise<Condition> {
  const options = { ...place, ...login, timeoutMs: 1000 };
  try {
    const reply = await RespClient.once(options, (client) => client.send(["PING"]));
    // An error that asks for a password also shows that the node is ready.
    return isError(reply, /^LOADING /) ? "loading" : "ready";
  } catch {
    return "silent";
  }
}

function pidIn(directory: string): number | undefined {
  const pid = Number(readFileSync(join(directory, PID), "utf8"));
  return Number.isSafeInteger(pid) && pid > 1 ? pid : undefined;
}

function worksIn(pid: number, { directory }: NodePlace): boolean {
  return isSameFile(`/proc/${pid}/cwd`, directory);
}

function writesLog(pid: number, { directory }: NodePlace): boolean {
  return isSameFile(`/proc/${pid}/fd/1`, join(directory, LOG));
}

const LOG_TAIL_BYTES = 8192;

/**
 * Returns the part of a server's log that explains its end best, as one line. That is the last line that looks like an
 * error, because the lines after it are often not useful. An error in the configuration file takes up several lines.
 */
export function lineThatExplains(text: string): string {
  const lines = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => /\w/.test(line));
  const config = lines.findLastIndex((line) => /^\*{3} FATAL CO\w+ \w+ ERROR/.test(line));
  if (config >= 0) return lines.slice(config + 1, config + 6).join(": ") || (lines[config] ?? "");
  const errors = lines.filter((line) =>
    /error|fatal|cannot|can't|could not|fail(?!over)|panic/i.test(line),
  );
  return errors.at(-1) ?? lines.at(-1) ?? "";
}

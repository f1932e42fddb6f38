/** Servers for the benchmark: all are started in the same way and measured from outside through /proc. */
import { FFIType, ptr } from "bun:ffi";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../src/base/attempt.ts";
import { systemFunctions } from "../../src/io/system-library.ts";
import { RespClient } from "../../src/remote/resp-client.ts";
import { freePort } from "../support/run/ports.ts";
import { pace, within } from "../support/run/time.ts";

export type Mode = "standalone" | "cluster";

export interface ServerOptions {
  readonly name: string;
  /** The program and the arguments before the directives. */
  readonly command: readonly string[];
  readonly mode: Mode;
  /** Directives after the general ones, over which they win. */
  readonly directives?: readonly string[];
  /** A directory with data; default: a new one. `stop` removes it. */
  readonly directory?: string;
  /** For a program that takes no directives: the port on which `command` makes it listen. */
  readonly port?: number;
  /** In cluster mode, the server takes no slots. */
  readonly isJoining?: boolean;
}

/**
 * Low bits of the clock id for a process's processor time; the bits above are the inverted process id
 * (clock_getcpuclockid(3)).
 */
const CPUCLOCK_SCHED = 2;
const library = systemFunctions({
  clock_gettime: { args: [FFIType.i32, FFIType.ptr], returns: FFIType.i32 },
});

/** Returns the processor time used so far, user and system, in milliseconds. /proc would round it to 10 ms. */
export function cpuMsOf(pid: number): number {
  // Has its own ArrayBuffer, because the memory of a small typed array may move.
  const time = new BigInt64Array(new ArrayBuffer(16));
  const clock = (~pid << 3) | CPUCLOCK_SCHED;
  if (library?.clock_gettime(clock, ptr(time)) !== 0) {
    throw new Error(`process ${pid}: no clock of its processor time`);
  }
  return Number(time[0]) * 1000 + Number(time[1]) / 1e6;
}

/** Returns the memory that belongs to the process alone and to no file. */
export function ownBytesOf(pid: number): number {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  return Number(/^Pss_Anon:\s+(\d+) kB/m.exec(rollup)?.[1] ?? 0) * 1024;
}

/** Returns the context switches so far of each thread of these processes, by the ID of the thread. */
export function switchesOf(pids: readonly number[]): Map<string, number> {
  const switches = new Map<string, number>();
  for (const pid of pids) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const status = attempt(() => readFileSync(`/proc/${pid}/task/${thread}/status`, "latin1"));
      const counts = /^voluntary_ctxt_switches:\s+(\d+)\nnonvoluntary\D+(\d+)/m.exec(status ?? "");
      if (counts !== null) switches.set(thread, Number(counts[1]) + Number(counts[2]));
    }
  }
  return switches;
}

const READY_WITHIN_MS = 20_000;
const CLUSTER_OK_WITHIN_MS = 20_000;

export class BenchServer {
  readonly name: string;
  readonly port: number;
  /** Time from spawn to the first PONG, in milliseconds. */
  readonly startMs: number;
  readonly #child: Bun.Subprocess;
  readonly directory: string;

  private constructor(
    options: ServerOptions,
    port: number,
    child: Bun.Subprocess,
    directory: string,
    startMs: number,
  ) {
    this.name = options.name;
    this.port = port;
    this.startMs = startMs;
    this.#child = child;
    this.directory = directory;
  }

  static async start(options: ServerOptions): Promise<BenchServer> {
    const directory = options.directory ?? mkdtempSync(join(tmpdir(), "atoll-bench-"));
    const port = options.port ?? freePort();
    const directives = ["--port", String(port), "--bind", "127.0.0.1", "--dir", directory];
    directives.push("--save", "", "--appendonly", "no", "--repl-diskless-sync-delay", "0");
    if (options.mode === "cluster") directives.push("--cluster-enabled", "yes");
    directives.push(...(options.directives ?? []));
    const startedAt = performance.now();
    const child = Bun.spawn([...options.command, ...(options.port ? [] : directives)], {
      cwd: directory,
      stdin: "ignore",
      stdout: Bun.file(join(directory, "log")),
      stderr: "ignore",
    });
    await firstPong(port, child, options.name, directory);
    const startMs = performance.now() - startedAt;
    const server = new BenchServer(options, port, child, directory, startMs);
    if (options.mode === "cluster" && !options.isJoining) await server.#ownAllSlots();
    return server;
  }

  get pid(): number {
    return this.#child.pid;
  }

  get cpuMs(): number {
    return cpuMsOf(this.#child.pid);
  }

  /** The part of that time on the first thread, so without the runtime's compilers. */
  get mainCpuMs(): number {
    return Number.parseInt(readFileSync(`/proc/${this.pid}/schedstat`, "latin1"), 10) / 1e6;
  }

  /** What the server has logged so far. */
  get log(): string {
    return readFileSync(join(this.directory, "log"), "utf8");
  }

  /** The same with the processes that it has forked, in steps of 10 ms. */
  get totalCpuMs(): number {
    const line = readFileSync(`/proc/${this.#child.pid}/stat`, "latin1");
    // The second field is the program's name, in parentheses. Fields 14 to 17 are the times.
    const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
    return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) * 10, 0);
  }

  get residentBytes(): number {
    const status = readFileSync(`/proc/${this.#child.pid}/status`, "utf8");
    return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024;
  }

  get ownBytes(): number {
    return ownBytesOf(this.pid);
  }

  async usedMemoryBytes(): Promise<number> {
    const client = await this.connect();
    const text = await client.text("INFO", "memory");
    client.close();
    return Number(/^used_memory:(\d+)/m.exec(text)?.[1] ?? 0);
  }

  async connect(): Promise<RespClient> {
    return await RespClient.connect({ host: "127.0.0.1", port: this.port, timeoutMs: 30_000 });
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await within(this.#child.exited, 5_000, "the end").catch(() => this.#child.kill("SIGKILL"));
    await this.#child.exited;
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #ownAllSlots(): Promise<void> {
    const client = await this.connect();
    await client.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    const deadline = Date.now() + CLUSTER_OK_WITHIN_MS;
    while (!(await client.text("CLUSTER", "INFO")).includes("cluster_state:ok")) {
      if (Date.now() > deadline) throw new Error(`${this.name}: the cluster does not become ok`);
      await pace(50);
    }
    client.close();
  }
}

async function firstPong(
  port: number,
  child: Bun.Subprocess,
  name: string,
  directory: string,
): Promise<void> {
  const deadline = Date.now() + READY_WITHIN_MS;
  while (child.exitCode === null && Date.now() < deadline) {
    try {
      const client = await RespClient.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      await client.call("PING");
      client.close();
      return;
    } catch {
      await pace(1);
    }
  }
  child.kill("SIGKILL");
  const log = readFileSync(join(directory, "log"), "utf8");
  rmSync(directory, { recursive: true, force: true });
  throw new Error(`${name} did not start:\n${log.slice(-2000)}`);
}

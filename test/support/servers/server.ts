/**
 * Starts servers for tests: Atoll from source (or the built executable if `ATOLL_BINARY` names it) and `redis-server`,
 * each in its own directory. Servers are stopped only by process id.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Subprocess } from "bun";
import { missingQuietVariables } from "../../../src/io/process/quiet-runtime.ts";
import { type Address, RespClient } from "../clients/resp-client.ts";
import { isTestRun, orSoak } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { freePort } from "../run/ports.ts";
import { inOwnSession } from "../run/sessions.ts";
import { pace, within } from "../run/time.ts";
import { type LaterServer, laterProgram } from "./later-servers.ts";
import { buildServerModules } from "./server-modules.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

/** After this time a wait fails, unless it has its own bound. */
const WAIT_MS = 20_000;

// Even with an executable, a test that preloads a module runs the sources.
if (isTestRun || !process.env["ATOLL_BINARY"]) await buildServerModules();

/** Returns the command that starts Atoll, without arguments. */
export function atollCommand(preload?: string): string[] {
  const binary = process.env["ATOLL_BINARY"];
  const program = join(root, "src", "main.ts");
  if (preload !== undefined) return [process.execPath, "--preload", preload, program];
  return binary ? [binary] : [process.execPath, program];
}

export interface ServerOptions {
  /** Arguments after the port and directory, such as `--requirepass x`. */
  readonly args?: readonly string[];
  /** Content of a configuration file for the start. */
  readonly config?: string | Uint8Array;
  /** Default: a free port. 0: no TCP port; this needs a `unixsocket`. */
  readonly port?: number;
  /** Default: a new temporary directory, which `stop` removes. */
  readonly directory?: string;
  /** True for cluster nodes, whose bus port must also be free. */
  readonly cluster?: boolean;
  /** A module to load before the program, which then runs from source. */
  readonly preload?: string | undefined;
  /** Starts another server instead of Atoll: redis-server 7.0 if true, or a later one. */
  readonly real?: boolean | LaterServer;
  /** The whole command line. The port and the directory must be set by it, or by its configuration file. */
  readonly command?: readonly string[];
  readonly env?: Record<string, string>;
  /** How long to wait for the first PONG, in milliseconds. */
  readonly startTimeoutMs?: number;
  /** Returns the server while it still loads its data. */
  readonly whileLoading?: boolean;
  /** Needed if the server does not listen on 127.0.0.1. With `tls`, the port is a TLS port. */
  readonly address?: Address;
  /** A program and its arguments that start the server, such as `ip netns exec`. It must keep the process ID. */
  readonly wrapper?: readonly string[];
  /** For a server whose peers notice when it stands still: see `sessions.ts`. */
  readonly hasOwnSession?: boolean;
}

export class TestServer {
  constructor(
    readonly port: number,
    readonly directory: string,
    readonly process: Subprocess<"ignore", "pipe", "pipe">,
    private readonly address: Address,
    private readonly ownsDirectory: boolean,
    private readonly output: { text: string },
    /** Resolves when the process has ended and `log` is complete. */
    readonly outputEnded: Promise<unknown>,
  ) {}

  get pid(): number {
    return this.process.pid;
  }

  /** Standard output and error of the server so far. */
  get log(): string {
    return this.output.text;
  }

  connect(options: { readonly binary?: boolean } = {}): Promise<RespClient> {
    return RespClient.connect(this.address, options);
  }

  /** Waits until the log contains `text`. */
  async untilLogged(text: string | RegExp, timeoutMs?: number): Promise<void> {
    const matches = (): boolean =>
      typeof text === "string" ? this.log.includes(text) : text.test(this.log);
    await until(matches, timeoutMs, () => `log line ${text}; the log:\n${this.log}`);
  }

  /** Sends `signal` and waits for the end. Returns the exit code, or null if the signal ended the process. */
  async signal(signal: NodeJS.Signals): Promise<number | null> {
    this.process.kill(signal);
    await this.process.exited;
    return this.process.exitCode;
  }

  /** Stops the server (by SIGTERM, after 5 s by SIGKILL) and removes its directory. */
  async stop(): Promise<number | null> {
    if (this.process.exitCode === null && this.process.signalCode === null) {
      this.process.kill("SIGTERM");
      await within(this.process.exited, 5000, "the end").catch(() => this.signal("SIGKILL"));
    }
    if (this.ownsDirectory) rmSync(this.directory, { recursive: true, force: true });
    return this.process.exitCode;
  }
}

/** Starts a server and waits until it replies to PING. Any reply but -LOADING counts, including -NOAUTH. */
export async function startServer(options: ServerOptions = {}): Promise<TestServer> {
  const server = await spawnServer(options);
  const deadline = Date.now() + (options.startTimeoutMs ?? scaled(30_000));
  for (;;) {
    if (server.process.exitCode !== null || server.process.signalCode !== null) {
      // Its last lines may still be in the pipe, which a child of it may keep open.
      await Promise.race([server.outputEnded, pace(2000)]);
      const log = server.log;
      await server.stop();
      throw new Error(`the server ended at start (exit ${server.process.exitCode}):\n${log}`);
    }
    try {
      const client = await server.connect();
      const isLoading = String(await client.call("PING")).includes("LOADING");
      client.close();
      if (!isLoading || options.whileLoading) return server;
      await pace(15);
    } catch (reason) {
      if (Date.now() > deadline) {
        const log = server.log;
        await server.stop();
        throw new Error(`no answer from the server: ${reason}\n${log}`);
      }
      await pace(15);
    }
  }
}

/** Starts a server and returns at once, for tests of failing starts. */
export async function spawnServer(options: ServerOptions = {}): Promise<TestServer> {
  const port = options.port ?? freePort();
  const directory = options.directory ?? mkdtempSync(join(tmpdir(), "atoll-test-"));
  const command = options.command ?? (await commandLine(options, port, directory));
  const cmd = [...(options.wrapper ?? []), ...command];
  // Without these variables a server starts itself again, which adds half to the cost of its start. Benchmarks, and
  // tests that choose the environment or the command line, get the start that a user gets.
  const isPlain = isTestRun && !options.env && !options.command && !options.wrapper?.length;
  const child = Bun.spawn({
    ...(options.hasOwnSession ? inOwnSession(cmd, "KILL") : { cmd }),
    cwd: directory,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    env: { ...process.env, ...(isPlain ? missingQuietVariables() : options.env) },
  });
  const output = { text: "" };
  const ended = Promise.all([collect(child.stdout, output), collect(child.stderr, output)]);
  const address = options.address ?? { port };
  return new TestServer(
    port,
    directory,
    child,
    address,
    options.directory === undefined,
    output,
    ended,
  );
}

async function commandLine(
  options: ServerOptions,
  port: number,
  directory: string,
): Promise<string[]> {
  const command = options.real ? [realProgram(options.real)] : atollCommand(options.preload);
  if (options.config !== undefined) {
    const file = join(directory, "redis.conf");
    await Bun.write(file, options.config);
    command.push(file);
  }
  command.push("--port", String(port), "--dir", directory);
  if (options.address && "tls" in options.address && options.address.tls) {
    command.push("--port", "0", "--tls-port", String(port));
  }
  if (options.real) command.push("--save", "");
  if (options.cluster) command.push("--cluster-enabled", "yes");
  command.push(...(options.args ?? []));
  return command;
}

function realProgram(real: true | LaterServer): string {
  return real === true ? "redis-server" : laterProgram(real);
}

async function collect(stream: ReadableStream<Uint8Array>, into: { text: string }): Promise<void> {
  const decoder = new TextDecoder();
  for await (const chunk of stream) into.text += decoder.decode(chunk, { stream: true });
}

/**
 * Waits until `condition` is true. After `timeoutMs` it throws an error that contains `what`. A bound of at least the
 * default only ends a test that hangs, so it is scaled. A shorter one may have to end before a timeout of the server.
 * One poll uses up at most half of a long bound, so that a stall of the whole machine does not fail the test.
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  timeoutMs = WAIT_MS,
  what: () => string = () => "the condition",
): Promise<void> {
  const boundMs = timeoutMs < WAIT_MS ? timeoutMs : scaled(timeoutMs);
  const pollMsMax = timeoutMs < WAIT_MS ? Infinity : boundMs / 2;
  let polledMs = Date.now();
  let waitedMs = 0;
  while (!(await condition())) {
    const nowMs = Date.now();
    waitedMs += Math.min(nowMs - polledMs, pollMsMax);
    polledMs = nowMs;
    if (waitedMs > boundMs) throw new Error(`timed out waiting for ${what()}`);
    // Most conditions ask servers, which a long wait should not keep busy.
    await pace(Math.min(10 + waitedMs / 20, orSoak(80, 10)));
  }
}

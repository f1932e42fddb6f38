/** `atoll benchmark`, also as `redis-benchmark`: measures a server with many parallel connections. */

import { messageOf } from "../../base/attempt.ts";
import { latin1, toByteText } from "../../base/bytes/bytes.ts";
import { keyHashSlot, SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import { redisVersion } from "../../base/version.ts";
import { ServerConnection } from "../../remote/connection.ts";
import { authCommand } from "../../remote/login.ts";
import { parseClusterSlots } from "../../remote/slot-map.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Reply } from "../../resp/reply.ts";
import { isError } from "../../resp/reply.ts";
import { clientVariable } from "../../terminal/environment.ts";
import { writeBytes, writeText } from "../../terminal/visible.ts";
import { Exit } from "../client/exit.ts";
import { readAll } from "../client/input.ts";
import { readLoginPassword } from "../client/password.ts";
import { Load, type LoadTarget, type Servers } from "./load.ts";
import { type BenchmarkOptions, parseBenchmarkOptions } from "./options.ts";
import { csvTitles, liveLine, report } from "./report.ts";
import { defaultTests, sampleData } from "./tests.ts";
import { benchmarkUsage } from "./usage.ts";

export async function benchmark(words: readonly string[], program: string): Promise<number> {
  if (words.includes("--help") || words.join() === "-h") return print(benchmarkUsage(program));
  if (words[0] === "-v" || words[0] === "--version")
    return print(`redis-benchmark ${redisVersion}\n`);
  const options = parseBenchmarkOptions(words);
  if (typeof options === "string") {
    writeText(1, `${options}\nSee '${program} --help'.\n`);
    return 1;
  }
  if (options.askPassword) options.password = toByteText(await readLoginPassword());
  Object.assign(options, options.tls.loginInsteadOf(options.user, options.password));
  if (options.warning !== undefined) writeText(2, options.warning);
  if (!checkTests(options)) return 1;
  for (const name of options.ignored) {
    process.stderr.write(
      name === "-e"
        ? "WARNING: -e has no effect: the first error always ends the benchmark.\n"
        : `WARNING: ${name} has no effect: the benchmark always uses one thread and a fixed precision.\n`,
    );
  }
  try {
    await new Benchmark(options).run();
    return 0;
  } catch (error) {
    if (error instanceof Exit) return error.code;
    writeBytes(2, `${messageOf(error)}\n`);
    return 1;
  }
}

/** Names the unknown tests of `-t`. Returns false if no other one is left. */
function checkTests({ tests, command, idle }: BenchmarkOptions): boolean {
  if (tests === undefined || command.length > 0 || idle) return true;
  const known = new Set(defaultTests("", "", false).flatMap(({ names }) => names));
  const unknown = tests.filter((name) => !known.has(name));
  for (const name of unknown)
    writeText(2, `There is no test '${name}'.${didYouMean(name, known)}\n`);
  if (unknown.length < tests.length) return true;
  writeText(2, `Available tests: ${[...known].join(", ")}\n`);
  return false;
}

function print(text: string): number {
  process.stdout.write(text);
  return 0;
}

class Benchmark implements Servers {
  targets: readonly LoadTarget[];
  private tags: readonly string[] | undefined;
  private configuration: string[] = [];
  /** Length of the live line, which the next one replaces. */
  private liveLength = 0;

  constructor(private readonly options: BenchmarkOptions) {
    this.targets = [{ host: options.host, port: options.port, tags: [] }];
  }

  async run(): Promise<void> {
    const { options } = this;
    options.password ??= await this.passwordFromEnvironment();
    if (options.cluster) await this.findPrimaries();
    else await this.readConfiguration();
    if (options.idle) {
      await this.holdIdle();
      return;
    }
    if (options.csv) print(csvTitles);
    do {
      if (options.command.length > 0) await this.runCommand();
      else await this.runDefaults();
    } while (options.loop);
  }

  private async runCommand(): Promise<void> {
    const { command, lastFromInput } = this.options;
    const args = lastFromInput ? [...command, await readAll()] : command;
    const bytes = encodeCommand(args);
    this.options.dataBytes = bytes.length;
    await this.measure(command.join(" "), bytes);
  }

  private async runDefaults(): Promise<void> {
    const { options } = this;
    const tag = options.cluster ? ":{tag}" : "";
    const tests = defaultTests(sampleData(options.dataBytes), tag, options.keyRange !== undefined);
    for (const { title, names, args, inline } of tests) {
      const isSelected =
        options.tests === undefined || names.some((name) => options.tests?.includes(name));
      const bytes = inline ? latin1(`${args.join(" ")}\r\n`) : encodeCommand(args);
      if (isSelected) await this.measure(title, bytes);
    }
    if (!options.csv) print("\n");
  }

  private async measure(title: string, command: Uint8Array): Promise<void> {
    const { options } = this;
    const load = new Load(options, this, command, (now, all) => {
      if (!options.csv) this.showLive(liveLine(title, now, all));
    });
    const seconds = await load.run();
    if (!options.csv) this.showLive("");
    print(report(options, { title, load, seconds }, this.configuration));
  }

  private showLive(line: string): void {
    print(`${" ".repeat(Math.max(1, this.liveLength))}\r${line}${line === "" ? "" : "\r"}`);
    this.liveLength = line.length;
  }

  // The servers.

  private async connect(host: string, port: number): Promise<ServerConnection> {
    const { socketPath, tls } = this.options;
    const connection = await ServerConnection.open({ host, port, socketPath, tls }).catch(
      (error: Error) => {
        throw new Error(
          `Could not connect to Redis at ${socketPath ?? `${host}:${port}`}: ${error.message}`,
        );
      },
    );
    const auth = authCommand(this.options);
    const reply = auth && (await connection.call(...auth));
    if (reply?.type === "error")
      throw new Error(`Node ${host}:${port} replied with error:\n${reply.text}`);
    return connection;
  }

  /** redis-benchmark ignores the environment, so its password is used only if the server demands one. */
  private async passwordFromEnvironment(): Promise<string | undefined> {
    const password = clientVariable("AUTH");
    if (password === undefined) return undefined;
    const connection = await this.connect(this.options.host, this.options.port);
    const reply = await connection.call("PING");
    connection.close();
    return isError(reply, /^NOAUTH/) ? toByteText(password) : undefined;
  }

  /** Returns `save` and `appendonly`, or nothing if the server does not show them. */
  private async settings(host: string, port: number): Promise<string[]> {
    const connection = await this.connect(host, port);
    const values: string[] = [];
    for (const name of ["save", "appendonly"]) {
      const reply = await connection.call("CONFIG", "GET", name);
      if (reply.type !== "error") values.push(reply.items[1]?.text ?? "");
    }
    connection.close();
    return values;
  }

  private async readConfiguration(): Promise<void> {
    const { host, port } = this.options;
    const [save, appendOnly] = await this.settings(host, port);
    if (appendOnly === undefined) {
      process.stderr.write("WARNING: Could not fetch server CONFIG\n");
      return;
    }
    this.configuration = [
      `  host configuration "save": ${save}`,
      `  host configuration "appendonly": ${appendOnly}`,
    ];
  }

  async refresh(): Promise<void> {
    const primaries = await this.askForPrimaries();
    if (primaries.length > 0) this.targets = primaries;
  }

  /** Returns the primaries of the cluster, with a hash tag for each of their slots. */
  private async askForPrimaries(): Promise<(LoadTarget & { readonly id: string })[]> {
    const { host, port } = this.options;
    const connection = await this.connect(host, port);
    const reply = await connection.call("CLUSTER", "SLOTS");
    connection.close();
    if (reply.type === "error") {
      throw new Error(
        `Cluster node ${host}:${port} replied with error:\n${reply.text}\n` +
          `Failed to fetch cluster configuration from ${host}:${port}`,
      );
    }
    this.tags ??= tagsOfSlots();
    const found = new Map<string, { id: string; host: string; port: number; tags: string[] }>();
    for (const { first, last, nodes } of parseClusterSlots(reply)) {
      if (nodes[0] === undefined) continue;
      const address = { ...nodes[0], host: nodes[0].host || host };
      const name = `${address.host}:${address.port}`;
      const known = found.get(name) ?? { ...address, tags: [] };
      known.tags.push(...this.tags.slice(first, last + 1));
      found.set(name, known);
    }
    return [...found.values()];
  }

  private async findPrimaries(): Promise<void> {
    const primaries = await this.askForPrimaries();
    this.targets = primaries;
    if (this.targets.length <= 1)
      throw new Error(`Invalid cluster: ${this.targets.length} node(s).`);
    print(`Cluster has ${this.targets.length} master nodes:\n\n`);
    this.configuration = [`  cluster mode: yes (${this.targets.length} masters)`];
    for (const [index, target] of primaries.entries()) {
      print(`Master ${index}: ${target.id} ${target.host}:${target.port}\n`);
      const [save, appendOnly] = await this.settings(target.host, target.port);
      if (appendOnly === undefined) {
        process.stderr.write(
          `WARNING: Could not fetch node CONFIG ${target.host}:${target.port}\n`,
        );
        continue;
      }
      this.configuration.push(
        `  node [${index}] configuration:`,
        `    save: ${save === "" ? "NONE" : save}`,
        `    appendonly: ${appendOnly}`,
      );
    }
    print("\n");
  }

  private async holdIdle(): Promise<never> {
    const { clients, host, port } = this.options;
    print(`Creating ${clients} idle connections and waiting forever (Ctrl+C when done)\n`);
    const idle = async (): Promise<Reply> => (await this.connect(host, port)).reply();
    // A server sends nothing to an idle client, unless it refuses or closes the connection.
    const reason = await Promise.race(Array.from({ length: clients }, idle)).then(
      (reply) => reply.text,
      (error: Error) => error.message,
    );
    throw new Error(`Error: ${reason}`);
  }
}

/** Returns a text of three characters for each slot, so that `{text}` belongs to the slot. */
function tagsOfSlots(): string[] {
  const letters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  const tags: string[] = Array(SLOT_COUNT).fill("");
  let left = tags.length;
  for (const first of letters) {
    for (const second of letters) {
      for (const third of letters) {
        const slot = keyHashSlot(first + second + third);
        if (tags[slot] !== "") continue;
        tags[slot] = first + second + third;
        if (--left === 0) return tags;
      }
    }
  }
  return tags;
}

#!/usr/bin/env bun
/**
 * The entry point of the executable: `atoll <subcommand> ...`, or called through a link with a name such as
 * `redis-server`. It has no top-level await, because bytecode cannot be compiled with one.
 */
import { existsSync } from "node:fs";
import { toByteText } from "./base/bytes/bytes.ts";
import { withoutPasswords } from "./base/tools/hidden-passwords.ts";
import { isCalledAsTool, toolNames } from "./base/tools/tool-names.ts";
import { atollVersion, defaultReportedVersion, gitDirty, gitSha } from "./base/version.ts";
import { testMemory } from "./cli/test-memory.ts";

/** An exit code, or undefined if the program continues to run. */
type Outcome = number | undefined;

/** Runs a subcommand with the arguments after its name. */
type Subcommand = (words: readonly string[], name: string) => Outcome | Promise<Outcome>;

const tools: Readonly<Record<(typeof toolNames)[number], Subcommand>> = {
  up: runUp,
  sites: async (words) => (await import("./cli/sites/sites.ts")).sites(words),
  status: async (words) => (await import("./cli/status/status.ts")).status(words),
  down: async (words) => (await import("./cli/up/control.ts")).down(words),
  restart: async (words) => (await import("./cli/up/restart.ts")).restart(words),
  found: async (words) => (await import("./cli/up/found.ts")).found(words),
  durable: async (words) => (await import("./cli/up/durable.ts")).durable(words),
  reshape: async (words) => (await import("./cli/reshape/reshape.ts")).reshape(words),
  leave: async (words) => (await import("./cli/up/leave.ts")).leave(words),
  config: async (words) => (await import("./cli/up/config.ts")).config(words),
  recover: async (words) => (await import("./cli/recover/recover.ts")).recover(words),
  verify: async (words) => (await import("./cli/verify/verify.ts")).verify(words),
  backup: (words) => frugally(async () => (await import("./cli/backup/backup.ts")).backup(words)),
  restore: (words) =>
    frugally(async () => (await import("./cli/backup/restore.ts")).restore(words)),
  uplink: async (words) => (await import("./cli/uplink/uplink.ts")).uplink(words),
  ping: async (words) => (await import("./cli/ping.ts")).ping(words),
  secret: async (words) => (await import("./cli/secret.ts")).secret(words),
  cli: async (words, name) =>
    (await import("./cli/client/client.ts")).cli(words, shown(name, "cli")),
  cluster: async (words, name) => (await import("./cli/cluster/cluster.ts")).cluster(words, name),
  benchmark: async (words, name) =>
    (await import("./cli/benchmark/benchmark.ts")).benchmark(words, shown(name, "benchmark")),
  "consistency-test": async (words) =>
    (await import("./cli/consistency-test.ts")).consistencyTest(words),
  "create-cluster": async (words) => (await import("./cli/create-cluster.ts")).createCluster(words),
  "check-aof": async (words, name) => (await import("./cli/check/aof.ts")).checkAof(words, name),
  "check-rdb": async (words, name) => (await import("./cli/check/rdb.ts")).checkRdb(words, name),
  licenses: async (words) => (await import("./cli/licenses.ts")).licenses(words),
  help,
};

const subcommands: Readonly<Record<string, Subcommand>> = {
  server: runServer,
  sentinel: runSentinel,
  ...tools,
  // Files for the container images of Redis and Valkey start their command with these:
  // `command: redis-server --appendonly yes`.
  "redis-server": runServer,
  "redis-sentinel": runSentinel,
  "redis-cli": tools.cli,
  "redis-benchmark": tools.benchmark,
  "redis-check-aof": tools["check-aof"],
  "redis-check-rdb": tools["check-rdb"],
};

/** Names of links to the executable, with the subcommand that each one runs. See also `redisName`. */
const linkNames: Readonly<Record<string, string>> = {
  "redis-server": "server",
  "redis-sentinel": "sentinel",
  "redis-cli": "cli",
  "redis-benchmark": "benchmark",
  "create-cluster": "create-cluster",
  "redis-trib": "cluster",
  "redis-trib.rb": "cluster",
  "redis-check-aof": "check-aof",
  "redis-check-rdb": "check-rdb",
};

async function runServer(words: readonly string[], name: string): Promise<Outcome> {
  const [first = ""] = words;
  if (words.some((word) => /^--sentinel\s*$/i.test(word))) return runSentinel(words, name);
  if (first === "-v" || first === "--version") return print(versionLine());
  if (first === "--help" || (first === "-h" && words.length === 1)) {
    return print((await import("./cli/help.ts")).serverUsage(shown(name, "server")));
  }
  if (/^(?:-[hpacun]|--cluster)$/.test(first)) {
    return (await import("./cli/help.ts")).reportClientOption(first);
  }
  if (first === "--test-memory") return testMemory(words.slice(1));
  if (first === "--check-system") return print("[system check] No problem was found.\n");
  return startWith(async (engineModule) =>
    (await import("./server/server.ts")).serve({ words, name, engineModule }),
  );
}

/** These tools run beside a full server. They collect their own garbage, and a quiet runtime needs less memory. */
async function frugally(run: () => Promise<Outcome>): Promise<Outcome> {
  (await import("./io/process/quiet-runtime.ts")).quietenRuntime();
  (await import("./io/process/oom-score.ts")).offerToOomKiller("self");
  return run();
}

/** Starts a long-running process again, at most once, if its runtime needs other variables. */
async function prepareRuntime(quietVariables?: Readonly<Record<string, string>>): Promise<void> {
  const { quietenRuntime } = await import("./io/process/quiet-runtime.ts");
  const { missingReservationVariables } = await import("./io/process/reservations.ts");
  quietenRuntime(quietVariables, missingReservationVariables());
}

async function runUp(words: readonly string[]): Promise<Outcome> {
  // Of the forms of `atoll up`, only a box collects its own garbage, which a quiet runtime requires.
  const isBox = words.some((word) => /^--join(?:=|$)/.test(word));
  const { quietBoxVariables } = await import("./io/process/quiet-runtime.ts");
  await prepareRuntime(isBox ? quietBoxVariables : {});
  return (await import("./cli/up/up.ts")).up(words);
}

async function runSentinel(words: readonly string[], name: string): Promise<Outcome> {
  const [first = ""] = words;
  if (first === "check")
    return (await import("./cli/sentinel/check.ts")).checkSentinel(words.slice(1));
  if (first === "-v" || first === "--version") return print(versionLine());
  if (first === "--help" || first === "-h")
    return print((await import("./cli/help.ts")).sentinelUsage(shown(name, "sentinel")));
  return startWith(async (engineModule) =>
    (await import("./server/sentinel/sentinel.ts")).serveSentinel({ words, name, engineModule }),
  );
}

/** Other threads compile the engine while `start` loads the rest of the program, which takes about as long. */
async function startWith(
  start: (engineModule: Promise<WebAssembly.Module>) => Promise<Outcome>,
): Promise<Outcome> {
  await prepareRuntime();
  return start((await import("./io/wasm/engine-module.ts")).engineModule());
}

/** `atoll help [subcommand]`. Only `cluster` has topics of its own: to `cli`, more words would be a command. */
async function help(
  [topic = "help", ...others]: readonly string[],
  name: string,
): Promise<Outcome> {
  if (["help", "--help", "-h"].includes(topic))
    return print((await import("./cli/help.ts")).overview);
  const words = [...(topic === "cluster" ? others : []), "--help"];
  const subcommand = subcommandNamed(topic);
  return subcommand === undefined ? reportUnknownSubcommand(topic) : subcommand(words, name);
}

/** Returns what the user types to run a subcommand: the name of a link, or two words. */
function shown(name: string, subcommand: string): string {
  return name === "atoll" ? `atoll ${subcommand}` : name;
}

function print(text: string): number {
  process.stdout.write(text);
  return 0;
}

/** Tools read the version after `v=`. It is the one that clients see by default. */
function versionLine(): string {
  return (
    `Redis server v=${defaultReportedVersion} sha=${gitSha}:${gitDirty} malloc=atoll bits=64 build=0 ` +
    `(Atoll ${atollVersion})\n`
  );
}

/** Returns the name by which the program was called. `bun` itself does not count. */
function calledAs(): string {
  const name = process.argv0.slice(process.argv0.lastIndexOf("/") + 1);
  return name === "" || name.startsWith("bun") || name === "node" ? "atoll" : name;
}

/**
 * Returns true for a word that was probably meant as a subcommand: the name of a configuration file normally has a
 * slash or an extension.
 */
function isMistyped(word: string): boolean {
  return /^[a-z][a-z_-]*$/i.test(word) && !existsSync(word);
}

async function reportUnknownSubcommand(word: string): Promise<number> {
  return (await import("./cli/help.ts")).reportUnknown(word, ["server", "sentinel", ...toolNames]);
}

/** Returns the name in Redis of a program of Valkey or Atoll: `redis-cli` for `valkey-cli`. */
function redisName(name: string): string {
  return name.replace(/^(?:atoll|valkey)-/, "redis-");
}

function subcommandNamed(word: string): Subcommand | undefined {
  return Object.hasOwn(subcommands, redisName(word)) ? subcommands[redisName(word)] : undefined;
}

async function hidePasswords(words: readonly string[]): Promise<void> {
  const hidden = withoutPasswords(words);
  if (hidden.every((word, at) => word === words[at])) return;
  const { setProcessTitle } = await import("./io/process/process.ts");
  setProcessTitle(toByteText([process.argv0, ...hidden].join(" ")));
}

async function main(): Promise<void> {
  const name = calledAs();
  const words = process.argv.slice(2);
  const program = redisName(name);
  const linked = Object.hasOwn(linkNames, program) ? linkNames[program] : undefined;
  const [first = ""] = words;
  const asksForHelp = first === "--help" || (first === "-h" && words.length === 1);
  const named = linked === undefined ? subcommandNamed(asksForHelp ? "help" : first) : undefined;
  if (linked === undefined && named === undefined && isMistyped(first))
    process.exit(await reportUnknownSubcommand(first));
  const chosen = named ?? subcommands[linked ?? "server"];
  // Servers and `atoll up` set titles of their own.
  if (chosen !== runServer && chosen !== runSentinel && chosen !== runUp)
    await hidePasswords(words);
  const outcome = await chosen?.(named ? words.slice(1) : words, linked ? name : "atoll");
  if (outcome !== undefined) process.exit(outcome);
}

/** The code that a shell shows for a program that SIGPIPE ended. */
const CODE_AFTER_SIGPIPE = 141;

function onFatal(reason: unknown): never {
  // The reader of a tool's output, such as `head`, has seen enough.
  const isBrokenPipe = reason instanceof Error && "code" in reason && reason.code === "EPIPE";
  if (isBrokenPipe && isCalledAsTool(process.argv0, process.argv[2], process.argv[3])) {
    process.exit(CODE_AFTER_SIGPIPE);
  }
  const text = reason instanceof Error ? (reason.stack ?? reason.message) : String(reason);
  process.stderr.write(`=== ATOLL BUG REPORT: the process ends ===\n${text}\n`);
  process.exit(1);
}

process.on("uncaughtException", onFatal);
process.on("unhandledRejection", onFatal);
main().catch(onFatal);

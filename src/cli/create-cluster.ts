/**
 * `atoll create-cluster`: starts and stops many cluster nodes in the current directory, for experiments. It has the
 * commands, files and settings of the script `utils/create-cluster` of Redis. `atoll up` is the simpler way.
 */

import { existsSync, readdirSync, rmSync } from "node:fs";
import { didYouMean } from "../base/text/spelling.ts";
import { type CommandTable, flag } from "../base/tools/option-rows.ts";
import { sharingMemory } from "../io/process/machine-memory.ts";
import { ownCommand } from "../io/process/own-program.ts";
import { poll } from "../remote/poll.ts";
import { currentDirectory } from "../terminal/environment.ts";
import { cli } from "./client/client.ts";
import { helpText } from "./shared/option-help.ts";
import { readArguments } from "./shared/option-table.ts";
import { reportError } from "./shared/report-error.ts";

interface Settings {
  /** A folder with another `redis-server`, or "". */
  readonly BIN_PATH: string;
  readonly CLUSTER_HOST: string;
  /** The port before that of the first node. */
  readonly PORT: string;
  readonly TIMEOUT: string;
  readonly NODES: string;
  readonly REPLICAS: string;
  readonly PROTECTED_MODE: string;
  readonly ADDITIONAL_OPTIONS: string;
}

const defaults: Settings = {
  BIN_PATH: "",
  CLUSTER_HOST: "127.0.0.1",
  PORT: "30000",
  TIMEOUT: "2000",
  NODES: "6",
  REPLICAS: "1",
  PROTECTED_MODE: "yes",
  ADDITIONAL_OPTIONS: "",
};

const CONFIG_FILE = "config.sh";
const WATCH_EVERY_MS = 1000;
const START_POLL_MS = 50;
const START_LIMIT_MS = 30_000;

type Run = (settings: Settings, args: readonly string[], isConfirmed: boolean) => Promise<number>;

const commands: Readonly<Record<string, readonly [run: Run, text: string]>> = {
  start: [start, "start the nodes"],
  create: [create, "join the running nodes into a cluster"],
  stop: [stop, "stop the nodes"],
  restart: [restart, "stop and start the nodes"],
  watch: [watch, "show CLUSTER NODES of the first node continuously"],
  tail: [tail, "tail <number>: follow the log of one node; the first one has number 1"],
  tailall: [tailAll, "follow all logs"],
  call: [call, "call <command>: send a command to all nodes"],
  clean: [clean, "remove all data, logs and configurations of nodes from this directory"],
  "clean-logs": [cleanLogs, "remove the logs"],
};

const commandLines = Object.entries(commands).map(
  ([name, [, text]]) => `  ${name.padEnd(11)} ${text}`,
);
const settingLines = Object.entries(defaults).map(([name, value]) => `  ${name}=${value}`);

export const createClusterTable = {
  name: "create-cluster",
  usage: ["COMMAND"],
  about: `Runs cluster nodes in this directory, for experiments. 'atoll up' is the simpler way.

${commandLines.join("\n")}`,
  options: { yes: flag("with create: do not ask for confirmation", { short: "f" }) },
  notes: `The file ${CONFIG_FILE} in this directory can change these settings:
${settingLines.join("\n")}`,
  wordsMax: Infinity,
} satisfies CommandTable;

/** Returns the exit code. */
export async function createCluster(words: readonly string[]): Promise<number> {
  const [name = "", ...args] = words;
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  // What follows `call` is for the client.
  const own = name === "call" && args.length > 1 ? [] : words;
  if (name === "" || name === "help" || own.includes("--help") || own.includes("-h")) {
    process.stdout.write(helpText(createClusterTable));
    return 0;
  }
  if (command === undefined) {
    const advice = didYouMean(name, Object.keys(commands));
    return reportError(
      "create-cluster",
      `unknown command '${name}'.${advice} See 'atoll create-cluster help'.`,
    );
  }
  const parsed = readArguments(createClusterTable, name === "call" ? ["--", ...args] : args);
  if (typeof parsed === "number") return parsed;
  if (currentDirectory() === undefined) {
    return reportError("create-cluster", "the current directory was deleted; go to another one");
  }
  const settings = readSettings();
  if (settings !== undefined) return command[0](settings, parsed.words, parsed.values.yes);
  process.stderr.write(`The shell could not read ${CONFIG_FILE} to its end.\n`);
  return 1;
}

/** Lets a shell read config.sh, because the file is a script. Returns undefined if that fails. */
function readSettings(): Settings | undefined {
  if (!existsSync(CONFIG_FILE)) return defaults;
  const names = Object.keys(defaults);
  const values = names.map((name) => `"$${name}"`).join(" ");
  // Files for Redis's script are written for bash.
  const shell = Bun.which("bash") ?? "sh";
  const script = `${shell} -n ${CONFIG_FILE} || exit; . ./${CONFIG_FILE} >/dev/null; printf '%s\\0' ${values}`;
  const { stdout } = Bun.spawnSync([shell, "-c", script], {
    env: { ...process.env, ...defaults },
    stderr: "inherit",
  });
  const found = stdout.toString().split("\0");
  if (found.length <= names.length) return undefined;
  return { ...defaults, ...Object.fromEntries(names.map((name, at) => [name, found[at] ?? ""])) };
}

function ports({ PORT, NODES }: Settings): number[] {
  return Array.from({ length: Number(NODES) }, (_, index) => Number(PORT) + 1 + index);
}

async function start(settings: Settings): Promise<number> {
  const { BIN_PATH, PROTECTED_MODE, TIMEOUT, ADDITIONAL_OPTIONS } = settings;
  const program = BIN_PATH === "" ? ownCommand(["server"]) : [`${BIN_PATH}/redis-server`];
  const starts = ports(settings).map((port) => {
    process.stdout.write(`Starting ${port}\n`);
    const options = {
      port,
      "protected-mode": PROTECTED_MODE,
      "cluster-enabled": "yes",
      "cluster-config-file": `nodes-${port}.conf`,
      "cluster-node-timeout": TIMEOUT,
      appendonly: "yes",
      appendfilename: `appendonly-${port}.aof`,
      appenddirname: `appendonlydir-${port}`,
      dbfilename: `dump-${port}.rdb`,
      logfile: `${port}.log`,
      daemonize: "yes",
    };
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const more = ADDITIONAL_OPTIONS.split(/\s+/).filter((word) => word !== "");
    const env = sharingMemory(ports(settings).length);
    return Bun.spawn([...program, ...args, ...more], { env, stdin: "ignore", stdout: "ignore" })
      .exited;
  });
  const codes = await Promise.all(starts);
  for (const [index, port] of ports(settings).entries()) {
    if (codes[index] !== 0) process.stderr.write(`${port} has not started. See ${port}.log\n`);
  }
  if (codes.some((code) => code !== 0)) return 1;
  return (await untilAllListen(settings)) ? 0 : 1;
}

/** `create` can follow at once. */
async function untilAllListen(settings: Settings): Promise<boolean> {
  for (const port of ports(settings)) {
    const listens = (): Promise<boolean> => isListening(settings.CLUSTER_HOST, port);
    if (await poll(listens, START_LIMIT_MS, START_POLL_MS)) continue;
    process.stderr.write(`Nothing listens on port ${port}. See ${port}.log\n`);
    return false;
  }
  return true;
}

async function isListening(hostname: string, port: number): Promise<boolean> {
  try {
    (await Bun.connect({ hostname, port, socket: { data: () => {} } })).end();
    return true;
  } catch {
    return false;
  }
}

function create(settings: Settings, _: readonly string[], isConfirmed: boolean): Promise<number> {
  const addresses = ports(settings).map((port) => `${settings.CLUSTER_HOST}:${port}`);
  const yes = isConfirmed ? ["--cluster-yes"] : [];
  const replicas = ["--cluster-replicas", settings.REPLICAS];
  return cli(["--cluster", "create", ...addresses, ...replicas, ...yes]);
}

async function stop(settings: Settings): Promise<number> {
  for (const port of ports(settings)) {
    process.stdout.write(`Stopping ${port}\n`);
    await cli(["-p", String(port), "shutdown", "nosave"]);
  }
  return 0;
}

async function restart(settings: Settings): Promise<number> {
  await stop(settings);
  return start(settings);
}

async function watch(settings: Settings): Promise<number> {
  for (;;) {
    process.stdout.write(`\x1b[H\x1b[2J${new Date()}\n`);
    await cli(["-p", String(ports(settings)[0]), "cluster", "nodes"]);
    await Bun.sleep(WATCH_EVERY_MS);
  }
}

async function call(settings: Settings, args: readonly string[]): Promise<number> {
  for (const port of ports(settings)) await cli(["-p", String(port), ...args]);
  return 0;
}

function tail(settings: Settings, [number = "1"]: readonly string[]): Promise<number> {
  return follow([`${Number(settings.PORT) + Number(number)}.log`]);
}

function tailAll(): Promise<number> {
  return follow(readdirSync(".").filter((name) => name.endsWith(".log")));
}

function follow(files: readonly string[]): Promise<number> {
  const stdio = ["ignore", "inherit", "inherit"] as const;
  return Bun.spawn(["tail", "-f", ...files], { stdio: [...stdio] }).exited;
}

async function clean(): Promise<number> {
  return remove(["*.log", "appendonlydir-*", "dump-*.rdb", "nodes-*.conf"]);
}

async function cleanLogs(): Promise<number> {
  return remove(["*.log"]);
}

function remove(patterns: readonly string[]): number {
  for (const pattern of patterns) {
    process.stdout.write(`Cleaning ${pattern}\n`);
    const glob = new Bun.Glob(pattern);
    for (const name of readdirSync(".")) {
      if (glob.match(name)) rmSync(name, { recursive: true, force: true });
    }
  }
  return 0;
}

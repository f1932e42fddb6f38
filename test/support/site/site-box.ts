/** One box of a `TestSite`: the process of `atoll up --join`, its folder, and its nodes as a client sees them. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { attempt } from "../../../src/base/attempt.ts";
import { sharedEditMsMax, sharedStoreMsMax } from "../../../src/keeper/limits.ts";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { readKeeperInfo } from "../../../src/resp/keeper-info.ts";
import { type NodeLine, parseClusterNodes } from "../../../src/resp/node-lines.ts";
import { clientsPassword } from "../../../src/secret/derived.ts";
import { readSecrets } from "../../../src/secret/secret-file.ts";
import type { Argument, Reply, RespClient } from "../clients/resp-client.ts";
import { inOwnSession } from "../run/sessions.ts";
import { within } from "../run/time.ts";
import { CALL_TIMEOUT_MS, type Place } from "../servers/member.ts";
import { until } from "../servers/server.ts";
import { connect, type WrittenNode } from "../workloads/confirmed-writes.ts";
import { BoxMemory } from "./box-memory.ts";

export const SECRET_FILE = "site.key";

export interface BoxSetup {
  /** The working directory. */
  readonly home: string;
  readonly program: string;
  readonly port: number;
  place(): Place;
  plug(isPlugged: boolean): void;
}

export class TestBox {
  /** What follows `atoll up`. */
  args: readonly string[] = [];
  /** True if it starts with a setting that keeps a site from becoming durable by itself. */
  isAsynchronous = false;
  /** Its own executable, if it does not share the site's. */
  program: string | undefined;
  /** A command that runs the box's programs, such as `env`. */
  wrapper: readonly string[] = [];
  /** The output of all its processes so far. */
  output = "";
  readonly memory = new BoxMemory(() => allPids().filter((pid) => this.isOwn(pid)));
  private child: Subprocess<"ignore", "pipe", "pipe"> | undefined;
  /** The nodes of processes that were killed. */
  private readonly orphans: number[] = [];
  private readonly nodesByPort = new Map<number, BoxNode>();

  constructor(
    readonly name: string,
    readonly setup: BoxSetup,
  ) {
    mkdirSync(setup.home);
  }

  get host(): string {
    return this.setup.place().host;
  }

  /** The default of `--dir`. */
  get directory(): string {
    return join(this.setup.home, "atoll-data");
  }

  get pid(): number {
    return this.child!.pid;
  }

  /** The processes that it has started and that still run. */
  get childPids(): number[] {
    return childrenOf(this.pid).filter(isAlive);
  }

  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  /** Those that have a folder. */
  get nodes(): BoxNode[] {
    const names = existsSync(this.directory)
      ? (attempt(() => readdirSync(this.directory)) ?? [])
      : [];
    const ports = names.filter((name) => /^\d+$/.test(name)).map(Number);
    return ports.sort().map((port) => {
      if (!this.nodesByPort.has(port)) this.nodesByPort.set(port, new BoxNode(this, port));
      return this.nodesByPort.get(port)!;
    });
  }

  get password(): string {
    const read = readSecrets(join(this.setup.home, SECRET_FILE));
    if ("problem" in read) throw new Error(read.problem);
    return clientsPassword(read.secrets.at(-1)!);
  }

  /** The steps that its keeper has taken. */
  get steps(): string[] {
    return this.output.match(/Keeper: .*/g) ?? [];
  }

  get history(): string {
    const logs = this.nodes.map(({ port }) => {
      const path = join(this.directory, String(port), "atoll.log");
      const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
      return `-- ${this.name}:${port}\n${lines.slice(-60).join("\n")}`;
    });
    const output = this.output.split("\n").slice(-200).join("\n");
    return [`== ${this.name} at ${this.host}\n${output}`, ...logs].join("\n");
  }

  writeSecrets(...secrets: readonly string[]): void {
    writeFileSync(join(this.setup.home, SECRET_FILE), `${secrets.join("\n")}\n`, { mode: 0o600 });
  }

  start(): void {
    this.setup.plug(true);
    const setting = [...(this.args.includes("--") ? [] : ["--"]), "--appendfsync", "everysec"];
    const child = this.spawn("up", ...this.args, ...(this.isAsynchronous ? setting : []));
    this.child = child;
    for (const stream of [child.stdout, child.stderr]) void this.collect(stream);
  }

  /** Runs another command of `atoll` on this box, within its memory limit. */
  async run(...words: string[]): Promise<{ code: number; text: string }> {
    const child = this.spawn(...words);
    try {
      const ended = Promise.all([child.exited, child.stdout.text(), child.stderr.text()]);
      const [code, output, errors] = await within(ended, 300_000, `atoll ${words.join(" ")}`);
      return { code, text: output + errors };
    } finally {
      child.kill("SIGKILL");
    }
  }

  /** Throws unless the command succeeds. */
  async must(...words: string[]): Promise<string> {
    const { code, text } = await this.run(...words);
    if (code !== 0) throw new Error(`atoll ${words.join(" ")} on ${this.name}: ${text}`);
    return text;
  }

  /** `kill -9` of the box and all its nodes. */
  async kill(): Promise<void> {
    for (const node of this.nodesByPort.values()) node.disconnect();
    await this.killAlone();
    // A box that has ended by itself may have left nodes, too.
    const left = allPids().filter((pid) => worksIn(pid, this.directory));
    const pids = [...this.orphans.splice(0).filter((pid) => this.isOwn(pid)), ...left];
    for (const pid of pids) attempt(() => process.kill(pid, "SIGKILL"));
    // The last thread of a large process holds its ports until the memory is freed.
    const hasThreads = (pid) => (attempt(() => readdirSync(`/proc/${pid}/task`))?.length ?? 0) > 1;
    await until(() => !pids.some((pid) => isAlive(pid) || hasThreads(pid)), 30_000);
  }

  /** `kill -9` of `atoll up`. Its nodes continue. */
  async killAlone(): Promise<void> {
    if (!this.isRunning) return;
    // It must not start a node while they are counted.
    this.child!.kill("SIGSTOP");
    this.orphans.push(...childrenOf(this.pid));
    this.child!.kill("SIGKILL");
    await this.child!.exited;
  }

  /** The same, but the others' connections fall silent. */
  losePower(): Promise<void> {
    this.setup.plug(false);
    return this.kill();
  }

  /** Suspends the box and its nodes at once. */
  suspend(): void {
    for (const pid of [this.pid, ...childrenOf(this.pid)]) process.kill(pid, "SIGSTOP");
  }

  resume(): void {
    for (const pid of [this.pid, ...childrenOf(this.pid)]) process.kill(pid, "SIGCONT");
  }

  emptyDisk(): void {
    rmSync(this.directory, { recursive: true });
  }

  /** A process may have ended, and its ID may be another's now. */
  isOwn(pid: number): boolean {
    return worksIn(pid, this.setup.home);
  }

  private spawn(...words: string[]): Subprocess<"ignore", "pipe", "pipe"> {
    const { home } = this.setup;
    const program = this.program ?? this.setup.program;
    const command = [
      ...this.memory.wrapper,
      ...(this.setup.place().wrapper ?? []),
      ...this.wrapper,
      program,
      ...words,
    ];
    return Bun.spawn({
      ...inOwnSession(command, "TERM"),
      cwd: home,
      stdio: ["ignore", "pipe", "pipe"],
    });
  }

  private async collect(stream: ReadableStream<Uint8Array>): Promise<void> {
    for await (const chunk of stream) this.output += Buffer.from(chunk).toString();
  }
}

function allPids(): number[] {
  return readdirSync("/proc").map(Number).filter(Number.isInteger);
}

function worksIn(pid: number, directory: string): boolean {
  return attempt(() => readlinkSync(`/proc/${pid}/cwd`))?.startsWith(directory) === true;
}

function childrenOf(pid: number): number[] {
  return allPids().filter((each) => statusOf(each)[1] === String(pid));
}

function isAlive(pid: number): boolean {
  return !["Z", undefined].includes(statusOf(pid)[0]);
}

/** Returns the fields of /proc/PID/stat from the state on. */
export function statusOf(pid: number): string[] {
  const line = attempt(() => readFileSync(`/proc/${pid}/stat`, "latin1"));
  return line?.slice(line.lastIndexOf(")") + 2).split(" ") ?? [];
}

/** What a node says about itself. */
export interface NodeState extends NodeLine {
  readonly node: BoxNode;
  readonly view: readonly NodeLine[];
  readonly isOk: boolean;
  readonly isSynchronized: boolean;
  /** How often it has sent a replica all its data. */
  readonly fullSyncs: number;
  /** "healthy: nothing to do". */
  readonly outlook: string;
  /** The verdict on the site, with its reason. */
  readonly verdict: string;
  readonly isHealthy: boolean;
  /** Its position in the replication stream. */
  readonly offset: number;
}

export function saysHealthy(info: string): boolean {
  return readKeeperInfo(info)?.health?.level === "healthy";
}

export class BoxNode implements WrittenNode {
  /** Known after a `poll`. */
  id = "";
  private client: RespClient | undefined;

  constructor(
    readonly box: TestBox,
    readonly port: number,
  ) {}

  get host(): string {
    return this.box.host;
  }

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  get history(): string {
    return this.box.history;
  }

  get clientsPassword(): string {
    return this.box.password;
  }

  must(...args: Argument[]): Promise<Reply> {
    const isEdit = /^ACL,(?:SET|DEL)USER/.test(String(args.slice(0, 2)));
    const limitMs = CALL_TIMEOUT_MS + (isEdit ? sharedEditMsMax + sharedStoreMsMax : 0);
    return this.mustAll([args], limitMs).then(([reply]) => reply);
  }

  /** Sends the commands in one write. Any failure closes the connection. */
  async mustAll(commands: Argument[][], limitMs = CALL_TIMEOUT_MS): Promise<Reply[]> {
    try {
      if (this.client?.closed !== false)
        this.client = await within(connect(this), CALL_TIMEOUT_MS, this.address);
      const replies = await within(this.client.pipeline(commands), limitMs, this.address);
      for (const reply of replies) if (reply instanceof Error) throw reply;
      return replies;
    } catch (reason) {
      this.disconnect();
      throw reason;
    }
  }

  disconnect(): void {
    this.client?.close();
    this.client = undefined;
  }

  /** Waits until the writes of `must` are in the files of this node and of this many replicas. */
  async untilStored(replicas = 1): Promise<void> {
    const isStored = async () => {
      const [own, others] = (await this.must("WAITAOF", 1, replicas, 1000)) as number[];
      return own === 1 && others >= replicas;
    };
    await until(isStored, 30_000);
  }

  async pid(): Promise<number> {
    return Number(infoText(String(await this.must("INFO", "server")), "process_id"));
  }

  async clusterNodes(): Promise<NodeLine[]> {
    return parseClusterNodes(String(await this.must("CLUSTER", "NODES")));
  }

  /** Returns undefined if the node does not answer. */
  async poll(): Promise<NodeState | undefined> {
    try {
      // With a round trip for each command, the node could change its role between the replies.
      const replies = await this.mustAll([
        ["CLUSTER", "NODES"],
        ["INFO", "replication", "cluster", "stats"],
        ["CLUSTER", "INFO"],
      ]);
      const [nodes, info, clusterInfo] = replies.map(String);
      const view = parseClusterNodes(nodes);
      const isOk = clusterInfo.includes("cluster_state:ok");
      const own = view.find(({ flags }) => flags.includes("myself"))!;
      this.id = own.id;
      // A durable replica can take over only once it is a member.
      const isCounted = readDurableFacts(info)?.memberIds.includes(own.id) ?? true;
      const isSynchronized = infoText(info, "master_link_status") === "up" && isCounted;
      const outlook = ["state", "next"].map((name) => infoText(info, `cluster_keeper_${name}`));
      return {
        ...own,
        node: this,
        view,
        isOk,
        isSynchronized,
        fullSyncs: Number(infoText(info, "sync_full")),
        outlook: outlook.join(": "),
        verdict: Object.values(readKeeperInfo(info)?.health ?? {}).join(" "),
        isHealthy: saysHealthy(info),
        offset: Number(infoText(info, "master_repl_offset")),
      };
    } catch {
      return undefined;
    }
  }
}

/** Servers with the dashboard on, and a client for its calls. */
import { decode, encode } from "@msgpack/msgpack";
import { apiPath } from "../../../src/base/net/http-messages.ts";
import {
  apiType,
  type Batch,
  type BatchResult,
  type CallError,
  type CallName,
  type InputOf,
  type OutputOf,
} from "../../../src/dashboard/protocol.ts";
import { type ClusterMember, type NodeKind, TestCluster } from "../cluster/cluster.ts";
import { orSoak } from "../run/effort.ts";
import { scaled } from "../run/machine-speed.ts";
import { freePorts } from "../run/ports.ts";
import { pace } from "../run/time.ts";
import { type ServerOptions, startServer, type TestServer } from "../servers/server.ts";
import { PlainPool } from "../workloads/writers.ts";

export interface CallOutcome {
  readonly status: number;
  readonly headers: Headers;
  readonly output: unknown;
}

/** Makes calls as the page does, and keeps the cookie. */
export class DashboardClient {
  cookie = "";
  readonly origin: string;

  /** A header whose value is empty is left out. */
  constructor(
    readonly httpPort: number,
    readonly headers: Record<string, string> = {},
    private readonly send: (request: Request) => Promise<Response> = (request) => fetch(request),
  ) {
    this.origin = `http://127.0.0.1:${httpPort}`;
  }

  /** Bytes are sent as they are. */
  async post(
    name: string,
    input: unknown,
    more: Record<string, string> = {},
  ): Promise<CallOutcome> {
    const { origin, cookie } = this;
    const body = input instanceof Uint8Array ? input : encode(input);
    const usual = { origin, cookie, host: `127.0.0.1:${this.httpPort}`, "content-type": apiType };
    const all = { ...usual, "content-length": String(body.length), ...this.headers, ...more };
    const response = await this.send(
      new Request(`${origin}${apiPath}${name}`, {
        method: "POST",
        headers: Object.entries(all).filter(([, value]) => value !== ""),
        body,
      }),
    );
    const { status, headers } = response;
    this.cookie = headers.get("set-cookie")?.split(";")[0] ?? this.cookie;
    const isCall = headers.get("content-type") === apiType;
    const output = isCall ? decode(await response.bytes()) : { error: await response.text() };
    return { status, headers, output };
  }

  /** Throws the status and the text of a refusal. */
  async call<Name extends CallName>(name: Name, input: InputOf<Name>): Promise<OutputOf<Name>> {
    const { status, output } = await this.post(name, input);
    if (status !== 200) throw new Error(`${status} ${(output as CallError).error}`);
    return output as OutputOf<Name>;
  }

  async logIn(user: string, password: string): Promise<this> {
    await this.call("login", { user, password });
    return this;
  }

  /** Runs one batch: see `batchOf` and `resultText`. */
  async run(...args: Parameters<typeof batchOf>): Promise<string> {
    return resultText((await this.call("run", [batchOf(...args)]))[0]!);
  }
}

/** The words of each line are separated by blanks. */
export function batchOf(place: string | Omit<Batch, "commands">, ...lines: string[]): Batch {
  const commands = lines.map((line) => line.split(" "));
  return { ...(typeof place === "string" ? { target: place } : place), commands };
}

/** Returns the replies in RESP, or `code: text` of the failure. */
export function resultText(result: BatchResult): string {
  if ("failure" in result) return `${result.failure.code}: ${result.failure.text}`;
  return Buffer.from(result.replies).toString("latin1");
}

export function dashboardArgs(httpPort: number): string[] {
  return ["--http-port", String(httpPort), "--http-dashboard", "yes"];
}

export interface DashboardServer {
  readonly server: TestServer;
  readonly httpPort: number;
  /** In the fleet. */
  readonly address: string;
  /** Not logged in. */
  readonly client: DashboardClient;
}

/** Starts one server. For a sentinel, give a `config` and the argument `--sentinel`. */
export async function startDashboard(
  options: ServerOptions & { readonly httpPort?: number } = {},
): Promise<DashboardServer> {
  const { port = freePorts(1), httpPort = freePorts(1) } = options;
  const args = ["--save", "", ...dashboardArgs(httpPort), ...(options.args ?? [])];
  const server = await startServer({ ...options, port, args });
  return { server, httpPort, address: `127.0.0.1:${port}`, client: new DashboardClient(httpPort) };
}

export interface DashboardClusterOptions {
  /** Default: six of Atoll. */
  readonly kinds?: readonly NodeKind[];
  /** The first nodes. The others are their replicas, in turns. Default: 3. */
  readonly primaries?: number;
  /** For all nodes. The default user must stay without a password; add others with `--user`. */
  readonly args?: readonly string[];
  /** Only for the nodes of Atoll. */
  readonly atollArgs?: readonly string[];
  readonly nodeTimeoutMs?: number;
  readonly hasLoad?: boolean;
}

/** A formed cluster whose Atoll nodes serve the dashboard, under a light load on the keys `load:0` to `load:199`. */
export class DashboardCluster {
  private isLoaded = false;
  private load: Promise<void> | undefined;

  private constructor(
    readonly cluster: TestCluster,
    private readonly firstHttpPort: number,
  ) {}

  static async start(options: DashboardClusterOptions = {}): Promise<DashboardCluster> {
    const { kinds = Array<NodeKind>(6).fill("atoll"), primaries = 3, atollArgs = [] } = options;
    const { args = [], nodeTimeoutMs = scaled(3000), hasLoad = true } = options;
    const first = freePorts(kinds.length);
    const ownArgs = kinds.map((kind, index) =>
      kind === "atoll" ? [...dashboardArgs(first + index), ...atollArgs] : [],
    );
    const cluster = await TestCluster.start({ kinds, args, ownArgs, nodeTimeoutMs });
    const fleet = new DashboardCluster(cluster, first);
    await cluster.form(primaries).catch(async (reason) => {
      await cluster.stop();
      throw reason;
    });
    if (hasLoad) fleet.load = fleet.runLoad();
    return fleet;
  }

  member(index: number): ClusterMember {
    return this.cluster.member(index);
  }

  httpPort(index = 0): number {
    return this.firstHttpPort + index;
  }

  client(index = 0): DashboardClient {
    return new DashboardClient(this.httpPort(index));
  }

  /** Runs a command on each running node, such as ACL SETUSER. */
  async onAll(...words: string[]): Promise<void> {
    for (const member of this.cluster.runningMembers) await member.must(...words);
  }

  /** Up to 40 commands a second, or 200 in the soak: writes, hits, misses, and one hot key. It survives failures of nodes. */
  private async runLoad(): Promise<void> {
    const pool = new PlainPool(this.cluster.members.map(({ port }) => port));
    this.isLoaded = true;
    for (let round = 0; this.isLoaded; round++) {
      const commands = [
        ["SET", `load:${round % 200}`, `value ${round}`],
        ["GET", `load:${(round * 7) % 250}`],
        ["GET", `load:${(round * 13) % 200}`],
        ["GET", "load:0"],
      ];
      for (const words of commands) await pool.call(words[1]!, ...words).catch(() => undefined);
      await pace(orSoak(100, 20));
    }
    await pool.close();
  }

  async stopLoad(): Promise<void> {
    this.isLoaded = false;
    await this.load;
  }

  async stop(): Promise<void> {
    await this.stopLoad();
    await this.cluster.stop();
  }
}

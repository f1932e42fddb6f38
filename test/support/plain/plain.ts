/** Clusters whose nodes have a plain port. */
import { connect } from "node:net";
import { RespClient } from "../clients/resp-client.ts";
import { type ClusterMember, TestCluster, type TestClusterOptions } from "../cluster/cluster.ts";
import { freePorts } from "../run/ports.ts";
import { until } from "../servers/server.ts";

export interface PlainClusterOptions extends Partial<TestClusterOptions> {
  readonly shards: number;
  /** In all, given to the primaries in turns. With `kinds`, all nodes after the primaries are replicas. */
  readonly replicas?: number;
  /** Primaries without slots. They come last. */
  readonly empty?: number;
}

/** The first members are the primaries. Nodes of Redis and Valkey have no plain port. */
export class PlainCluster {
  private readonly clients: RespClient[] = [];

  private constructor(
    readonly cluster: TestCluster,
    private readonly firstPort: number,
  ) {}

  /** Returns when all nodes agree and all replicas are in sync. */
  static async start(options: PlainClusterOptions): Promise<PlainCluster> {
    const { shards, replicas = 0, empty = 0 } = options;
    const kinds =
      options.kinds ?? Array.from({ length: shards + replicas + empty }, () => "atoll" as const);
    const firstPort = freePorts(kinds.length);
    const ownArgs = kinds.map((kind, index) => [
      ...(kind === "atoll" ? ["--cluster-plain-port", String(firstPort + index)] : []),
      ...(options.ownArgs?.[index] ?? []),
    ]);
    const cluster = await TestCluster.start({ ...options, kinds, ownArgs });
    try {
      await cluster.form(shards, (index) => (index < kinds.length - empty ? index % shards : null));
    } catch (reason) {
      await cluster.stop();
      throw reason;
    }
    return new PlainCluster(cluster, firstPort);
  }

  /** The node itself, whose `call` uses the usual port. */
  member(index: number): ClusterMember {
    return this.cluster.member(index);
  }

  plainPort(index: number): number {
    return this.firstPort + index;
  }

  /** Connects to a member's plain port. `stop` closes the client. */
  async connect(index: number, options: { readonly binary?: boolean } = {}): Promise<RespClient> {
    const address = { host: this.member(index).host, port: this.plainPort(index) };
    const client = await RespClient.connect(address, options);
    this.clients.push(client);
    return client;
  }

  /** Waits until a member gives new plain clients this strategy. */
  untilStrategy(index: number, strategy: string): Promise<void> {
    const hasStrategy = async (): Promise<boolean> =>
      String(await this.member(index).call("INFO", "cluster")).includes(`plain_way:${strategy}\r`);
    return until(
      hasStrategy,
      20_000,
      () => `the way ${strategy}; the log:\n${this.member(index).log}`,
    );
  }

  async stop(): Promise<void> {
    for (const client of this.clients) client.close();
    await this.cluster.stop();
  }
}

/** Sends the text and closes the sending half, as `nc -N` does. Returns all that arrives until the server closes. */
export function sendAndEnd(portOrPath: number | string, text: string): Promise<string> {
  let received = "";
  const address =
    typeof portOrPath === "string" ? { path: portOrPath } : { host: "127.0.0.1", port: portOrPath };
  const socket = connect({ ...address, allowHalfOpen: true }, () => socket.end(text));
  socket.on("data", (bytes) => {
    received += bytes.toString("latin1");
  });
  return new Promise((resolve, reject) => {
    socket.on("end", () => resolve(received));
    socket.on("error", reject);
  });
}

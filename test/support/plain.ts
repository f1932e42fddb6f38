/** Clusters whose nodes have a plain port. */
import { type ClusterMember, TestCluster, type TestClusterOptions } from "./cluster/cluster.ts";
import { freePorts } from "./ports.ts";
import { RespClient } from "./resp-client.ts";

export interface PlainClusterOptions extends Partial<TestClusterOptions> {
  readonly shards: number;
  /** In all, given to the primaries in turns. With `kinds`, all nodes after the primaries are replicas. */
  readonly replicas?: number;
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
    const { shards, replicas = 0 } = options;
    const kinds =
      options.kinds ?? Array.from({ length: shards + replicas }, () => "atoll" as const);
    const firstPort = freePorts(kinds.length);
    const ownArgs = kinds.map((kind, index) => [
      ...(kind === "atoll" ? ["--cluster-plain-port", String(firstPort + index)] : []),
      ...(options.ownArgs?.[index] ?? []),
    ]);
    const cluster = await TestCluster.start({ ...options, kinds, ownArgs });
    try {
      await cluster.form(shards);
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

  async stop(): Promise<void> {
    for (const client of this.clients) client.close();
    await this.cluster.stop();
  }
}

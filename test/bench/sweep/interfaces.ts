/** Starts the servers behind each interface that the sweep measures, and the peers that it is compared with. */
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { laterProgram } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import type { Programs } from "../pair.ts";
import { BenchServer, type Mode } from "../server.ts";

export const INTERFACE_NAMES = ["node", "replica", "shards", "rest"] as const;
export type InterfaceName = (typeof INTERFACE_NAMES)[number];

export const INTERFACE_TITLES: Readonly<Record<InterfaceName, string>> = {
  node: "The node's own port, beside one Redis",
  replica: "The plain port of a replica, beside the port of a primary of Redis that has a replica",
  shards: "The plain port of three shards, with the keys on another node, beside one Redis",
  rest: "Pipelines of REST, beside pipelines of RESP to one Redis",
};

export const REST_TOKEN = "bench-token-0123456789";
const READY_WITHIN_MS = 30_000;

export interface Target {
  /** The processor time of all these counts. */
  readonly servers: readonly BenchServer[];
  /** Takes RESP. The data is always created here. */
  readonly port: number;
  /** If this is set, the measured commands go here. */
  readonly restPort?: number;
}

/** Atoll, and the peers in the order in which they are asked: Valkey stands in for the commands that Redis lacks. */
export interface Lineup {
  readonly atoll: Target;
  readonly peers: readonly Target[];
}

/** Starts servers, and stops them all when it is disposed of. */
export class Stage {
  private readonly servers: BenchServer[] = [];

  constructor(private readonly programs: Programs) {}

  /** `mode` is that of the servers that stand alone. The plain ports always belong to a cluster. */
  async lineup(name: InterfaceName, mode: Mode): Promise<Lineup> {
    const peers = [];
    for (const command of [this.programs.redis, [laterProgram("valkey9")]]) {
      const peer = await this.start(command, mode);
      const replicas = name === "replica" ? [await this.replicaOfPeer(command, peer)] : [];
      peers.push({ servers: [peer, ...replicas], port: peer.port });
    }
    return { atoll: await this.atoll(name, mode), peers };
  }

  private async atoll(name: InterfaceName, mode: Mode): Promise<Target> {
    if (name === "replica") return await this.oneShard();
    if (name === "shards") return await this.threeShards();
    const restPort = name === "rest" ? freePort() : undefined;
    const rest = [
      "--http-port",
      `${restPort}`,
      "--http-rest",
      "yes",
      "--http-rest-token",
      REST_TOKEN,
    ];
    const server = await this.start(this.programs.atoll, mode, restPort === undefined ? [] : rest);
    return { servers: [server], port: server.port, restPort };
  }

  private async oneShard(): Promise<Target> {
    const primary = await this.plainNode();
    const replica = await this.plainNode();
    await says(primary.server, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    await says(replica.server, "OK", `CLUSTER MEET 127.0.0.1 ${primary.server.port}`);
    const id = await says(primary.server, "", "CLUSTER MYID");
    await says(replica.server, "OK", `CLUSTER REPLICATE ${id}`);
    await says(replica.server, "master_link_status:up", "INFO replication");
    const servers = [primary.server, replica.server];
    for (const server of servers) await says(server, "cluster_state:ok", "CLUSTER INFO");
    return { servers, port: replica.plainPort };
  }

  /** The keys of the samples are in slot 15891, so the first node forwards them to the last. */
  private async threeShards(): Promise<Target> {
    const nodes = [];
    for (const range of ["0 5460", "5461 10922", "10923 16383"]) {
      const node = await this.plainNode();
      await says(node.server, "OK", `CLUSTER ADDSLOTSRANGE ${range}`);
      for (const { server } of nodes)
        await says(server, "OK", `CLUSTER MEET 127.0.0.1 ${node.server.port}`);
      nodes.push(node);
    }
    const servers = nodes.map(({ server }) => server);
    for (const server of servers) await says(server, "cluster_state:ok", "CLUSTER INFO");
    return { servers, port: nodes[0].plainPort };
  }

  private async plainNode(): Promise<{ server: BenchServer; plainPort: number }> {
    const plainPort = freePort();
    const directives = ["--cluster-enabled", "yes", "--cluster-plain-port", `${plainPort}`];
    return { server: await this.start(this.programs.atoll, "standalone", directives), plainPort };
  }

  private async replicaOfPeer(
    command: readonly string[],
    primary: BenchServer,
  ): Promise<BenchServer> {
    const replica = await this.start(command, "standalone");
    await says(replica, "OK", `REPLICAOF 127.0.0.1 ${primary.port}`);
    await says(replica, "master_link_status:up", "INFO replication");
    return replica;
  }

  private async start(
    command: readonly string[],
    mode: Mode,
    directives: readonly string[] = [],
  ): Promise<BenchServer> {
    const server = await BenchServer.start({ name: command[0], command, mode, directives });
    this.servers.push(server);
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.servers.toReversed()) await server.stop();
  }
}

/** Repeats the command until its reply contains the text, and returns that reply. */
async function says(server: BenchServer, text: string, command: string): Promise<string> {
  const client = await RespClient.connect({ port: server.port });
  let reply = "";
  try {
    await until(async () => {
      reply = String(await client.call(...command.split(" ")));
      return reply.includes(text);
    }, READY_WITHIN_MS);
    return reply;
  } finally {
    client.close();
  }
}

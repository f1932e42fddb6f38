/** A primary and two replicas, each of which syncs every write. */
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { until } from "../../support/servers/server.ts";
import { CLIENTS } from "../load.ts";
import { BenchServer } from "../server.ts";

/** Resolves when the write is confirmed. */
export type Put = (key: string, value: string) => Promise<unknown>;

export interface Store {
  readonly name: string;
  readonly pids: readonly number[];
  /** One for each client. */
  readonly puts: readonly Put[];
  /** Likewise. They take only the key, and resolve with a linearizable read. */
  readonly gets: readonly Put[];
}

export interface Shard extends Store {
  /** The primary is the first. */
  readonly servers: readonly BenchServer[];
  /** One to each server. */
  readonly clients: readonly RespClient[];
}

export async function startShard(
  stack: AsyncDisposableStack,
  name: "durable" | "stale reads" | "mode off" | "redis" | "redis, pipelined",
  command: readonly string[],
  nodeTimeoutMs = 5000,
  extras: { readonly directives?: readonly string[]; newDirectory?(): string } = {},
): Promise<Shard> {
  // Waiting for the disk would hide the difference between two releases.
  const policy = name === "mode off" ? "everysec" : "always";
  const isDurable = /durable|stale/.test(name);
  const directives = [
    ...["--appendonly", "yes", "--appendfsync", policy, "--auto-aof-rewrite-percentage", "0"],
    ...["--cluster-node-timeout", String(nodeTimeoutMs)],
    ...(isDurable ? ["--cluster-durable", "yes"] : []),
    ...(name === "stale reads" ? ["--cluster-durable-stale-reads", "yes"] : []),
    ...(extras.directives ?? []),
  ];
  const open = async ({ port }: BenchServer) =>
    stack.adopt(await RespClient.connect({ port }), (client) => client.close());
  const servers: BenchServer[] = [];
  while (servers.length < 3) {
    const directory = extras.newDirectory?.();
    const options = {
      name,
      command,
      directives,
      directory,
      mode: "cluster",
      isJoining: true,
    } as const;
    servers.push(stack.adopt(await BenchServer.start(options), (server) => server.stop()));
  }
  const clients = await Promise.all(servers.map(open));
  const [primary, ...replicas] = clients;
  await primary.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  const id = String(await primary.must("CLUSTER", "MYID"));
  for (const [index, replica] of replicas.entries()) {
    for (const { port } of servers.slice(0, index + 1))
      await replica.must("CLUSTER", "MEET", "127.0.0.1", port);
    await until(async () => (await replica.call("CLUSTER", "REPLICATE", id)) === "OK", 30_000);
  }
  const isReady = async (): Promise<boolean> => {
    const facts = readDurableFacts(String(await primary.must("INFO", "cluster")));
    if (isDurable && facts?.currentIds.length !== 3) return false;
    if ((await primary.call("SET", "ready", 1)) !== "OK") return false;
    return String(await primary.call("WAITAOF", 1, 2, 2000)) === "1,2";
  };
  await until(isReady, 30_000, () => `three copies of ${name}\n${servers[0].log}`);
  const writers = await Promise.all(Array.from({ length: CLIENTS }, () => open(servers[0])));
  const puts = writers.map((client): Put => {
    if (!name.startsWith("redis")) return (key, value) => client.must("SET", key, value);
    return async (key, value) => {
      const set = ["SET", key, value];
      const wait = ["WAITAOF", 1, 1, 0];
      // A pipeline saves a round trip, but a single client then waits up to a second. So both ways are measured.
      const replies =
        name === "redis"
          ? [await client.call(...set), await client.call(...wait)]
          : await client.pipeline([set, wait]);
      if (!/^OK,1,[12]$/.test(String(replies))) throw new Error(`redis: ${replies}`);
    };
  });
  const gets = writers.map(
    (client): Put =>
      (key) =>
        client.must("GET", key),
  );
  return { name, servers, clients, puts, gets, pids: servers.map(({ pid }) => pid) };
}

/** Records what `atoll up` runs on one machine: a cluster and a sentinel, each after a failover. */
import { join } from "node:path";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";
import { nodeOf, sentinelOf } from "../contents.ts";
import { fillShard } from "./data.ts";
import { backUp, folders, home, newFolder, run } from "./release.ts";

/** The files keep these. No timeout may expire in a test, and the dashboards' ports could be taken. */
const OPTIONS = ["--detach", "--node-timeout", "60000", "--dashboard-port", "0"];

/** Runs `use` with a client for each of the six processes. */
async function withUp<Result>(
  words: string[],
  directory: string,
  use: (clients: RespClient[], port: number) => Promise<Result>,
): Promise<Result> {
  const port = freePorts(6);
  const clients: RespClient[] = [];
  try {
    await run("up", ...words, ...OPTIONS, "--dir", directory, "--port", `${port}`);
    for (let at = 0; at < 6; at++) clients.push(await RespClient.connect({ port: port + at }));
    return await use(clients, port);
  } finally {
    for (const client of clients) client.close();
    await run("down", "--dir", directory);
  }
}

async function untilSaid(clients: RespClient[], line: string, text: string, count: number) {
  const replies = () => Promise.all(clients.map((client) => client.must(...line.split(" "))));
  const says = (reply: unknown) => `${reply}`.includes(text);
  await until(async () => (await replies()).filter(says).length === count, 120_000);
}

export function recordCluster() {
  return withUp([], newFolder("up"), async (clients, port) => {
    await untilSaid(clients, "INFO", "master_link_status:up", 3);
    await clients[5]!.must("CLUSTER", "FAILOVER");
    await untilSaid([clients[5]!], "INFO", "role:master", 1);
    await untilSaid(clients, "INFO", "master_link_status:up", 3);
    await untilSaid(clients, "CLUSTER INFO", "cluster_state:ok", 6);
    for (const client of clients) {
      if (`${await client.must("INFO")}`.includes("role:master")) await fillShard(client);
    }
    const nodes = await Promise.all(clients.map(nodeOf));
    await backUp("encrypted-backup", port, [
      Object.assign({}, ...nodes.map(({ keys }) => keys)),
      {},
    ]);
    return { port, nodes };
  });
}

/** Keeps only the folder of the first sentinel. */
export function recordSentinel() {
  const directory = join(home, "sentinels");
  return withUp(["--sentinel"], directory, async (clients, port) => {
    const sentinel = clients[3]!;
    folders["sentinel"] = join(directory, `${port + 3}`);
    await untilSaid(clients, "INFO", "master_link_status:up", 2);
    await sentinel.must("SENTINEL", "SET", "mymaster", "parallel-syncs", 7);
    const failOver = () => sentinel.call("SENTINEL", "FAILOVER", "mymaster");
    await until(async () => (await failOver()) === "OK", 120_000);
    await until(async () => (await sentinelOf(sentinel, port)).primary[0] !== 0, 120_000);
    await untilSaid([sentinel], "SENTINEL MASTER mymaster", "flags,master,", 1);
    return { port, state: await sentinelOf(sentinel, port) };
  });
}

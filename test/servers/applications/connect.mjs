/** Clients for the server or cluster that the environment names: see `run.ts`. */
import { Cluster, Redis } from "ioredis";

const address = { host: "127.0.0.1", port: Number(process.env.PORT) };
const isCluster = process.env.MODE === "cluster";

/** How many jobs there are. The other applications make a tenth as many requests. */
export const size = Number(process.env.SIZE);

export function ioredis() {
  const redisOptions = { maxRetriesPerRequest: null };
  return isCluster
    ? new Cluster([address], { redisOptions })
    : new Redis({ ...address, ...redisOptions });
}

export async function nodeRedis(options = {}) {
  // This package is slow to load, and `stuck-worker.mjs` does not need it.
  const { createClient, createCluster } = await import("redis");
  const node = { socket: address };
  return (
    isCluster
      ? createCluster({ rootNodes: [node], ...options })
      : createClient({ ...node, ...options })
  ).connect();
}

/** Sends a command to each primary, through a client of `ioredis`. */
export async function toPrimaries(client, ...command) {
  await client.ping();
  for (const node of isCluster ? client.nodes("master") : [client]) await node.call(...command);
}

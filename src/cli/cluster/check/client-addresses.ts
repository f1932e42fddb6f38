/** Checks that the addresses to which the cluster redirects clients can be reached from this machine. */

import { ManagedNode } from "../../../remote/managed-node.ts";
import { parseClusterSlots } from "../../../remote/slot-map.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { ClusterManager } from "../manager/manager.ts";

interface Endpoint {
  readonly id: string;
  readonly host: string;
  readonly port: number;
}

const NODE_ID_SHOWN = 8;

/** Prints a warning for each address that is wrong. Says nothing if all is well. */
export async function checkClientAddresses(manager: ClusterManager): Promise<void> {
  const [first] = manager.nodes;
  if (first === undefined) return;
  const slots = await manager.tryCall(first, "CLUSTER", "SLOTS");
  // An address without a host stands for the one that the client has used.
  const endpoints = endpointsIn(slots, first.host).filter(({ id }) => !manager.failedIds.has(id));
  const problems = await Promise.all(
    endpoints.map(async (endpoint) => {
      const problem = await problemOf(manager, endpoint);
      const { id, host, port } = endpoint;
      const node = `${id.slice(0, NODE_ID_SHOWN)}...`;
      return problem === undefined ? [] : `${host}:${port} for node ${node}: ${problem}`;
    }),
  );
  if (problems.flat().length === 0) return;
  manager.log(
    "warning",
    "[WARNING] The cluster sends clients to addresses that are wrong, as seen from this machine:\n" +
      problems
        .flat()
        .map((problem) => `    ${problem}\n`)
        .join("") +
      "The settings cluster-announce-ip, cluster-announce-port and cluster-announce-hostname of a node " +
      "change its address.\n",
  );
}

function endpointsIn(slots: Reply | undefined, ownHost: string): Endpoint[] {
  const found = new Map<string, Endpoint>();
  for (const { nodes } of slots ? parseClusterSlots(slots) : []) {
    for (const { id, host, port } of nodes)
      if (id !== "") found.set(id, { id, host: host || ownHost, port });
  }
  return [...found.values()];
}

async function problemOf(
  manager: ClusterManager,
  { id, host, port }: Endpoint,
): Promise<string | undefined> {
  if (host === "?") return "its host name is unknown, because cluster-announce-hostname is not set";
  const isKnown = manager.nodes.some(
    (node) => node.id === id && node.host === host && node.port === port,
  );
  if (isKnown) return undefined;
  const node = new ManagedNode(host, port);
  const failure = await manager.open(node);
  if (failure !== undefined) return failure;
  const reply = await manager.tryCall(node, "CLUSTER", "MYID");
  node.connection?.close();
  if (reply === undefined || reply.type === "error") return reply?.text ?? "no reply";
  return reply.text === id ? undefined : `another node answers, ${reply.text}`;
}

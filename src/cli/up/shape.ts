/** The numbers that describe what `atoll up` starts, and which of them are possible together. */
import { PORT_MAX } from "../../base/ip.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import { countPrimaries, PRIMARIES_MIN, replicasOfShard } from "../cluster/formation.ts";

export interface Shape {
  readonly nodes: number;
  readonly replicas: number;
  /** The number of primaries, if --shards has set it. */
  readonly shards?: number | undefined;
  /** The port of the first node. The others have the following ports. */
  readonly port: number;
  /** The same for the plain ports. Undefined or 0: there are none. */
  readonly plainPort?: number | undefined;
  /** The same for the dashboard, if --dashboard-port has set it. 0: it is off. */
  readonly dashboardPort?: number | undefined;
}

export function primariesOf({ nodes, replicas, shards }: Shape): number {
  return shards ?? countPrimaries(nodes, replicas);
}

/** Returns the numbers of nodes and replicas that go with --shards. Those that were given are kept. */
export function sizeForShards(
  shards: number,
  nodes: number | undefined,
  replicas: number | undefined,
): Pick<Shape, "nodes" | "replicas"> {
  const usual = shards === 1 ? 2 : 1;
  const each = replicas ?? (nodes === undefined ? usual : replicasOfShard(nodes, shards));
  return { nodes: nodes ?? shards * (each + 1), replicas: Math.max(0, each) };
}

/** Returns why no such cluster is possible, or undefined. */
export function clusterProblem(shape: Shape): string | undefined {
  const { nodes, port } = shape;
  const problem = sizeProblem(shape);
  if (problem !== undefined) return problem;
  const lastBusPort = port + nodes - 1 + busPortIncrement;
  if (lastBusPort > PORT_MAX) {
    return `${nodes} nodes starting at port ${port} need bus ports up to ${lastBusPort}; the last port is ${PORT_MAX}`;
  }
  return nodes > busPortIncrement ? "too many nodes" : undefined;
}

function sizeProblem({ nodes, replicas, shards }: Shape): string | undefined {
  if (shards !== undefined) {
    if (replicasOfShard(nodes, shards) === replicas) return undefined;
    return `--shards ${shards} with ${replicas} replicas for each primary makes ${shards * (replicas + 1)} nodes, not ${nodes}; omit --nodes`;
  }
  const primaries = countPrimaries(nodes, replicas);
  if (primaries >= PRIMARIES_MIN) return undefined;
  const needed = PRIMARIES_MIN * (replicas + 1);
  const possible = replicasOfShard(nodes, PRIMARIES_MIN);
  const remedy = possible < 0 ? "" : `; use --replicas ${possible} or --nodes ${needed}`;
  return (
    `${nodes} nodes with ${replicas} replicas for each primary make ${primaries} primaries; ` +
    `a cluster needs ${PRIMARIES_MIN}, so at least ${needed} nodes${remedy}`
  );
}

/** Returns why the plain ports or those of the dashboard do not go with the other ports, or undefined. */
export function addedPortsProblem(shape: Shape & { readonly sentinel?: true }): string | undefined {
  const { nodes, port, plainPort, dashboardPort, sentinel } = shape;
  const range = (first: number): string => `${first} to ${first + nodes - 1}`;
  const taken = new Map([["ports", port]]);
  if (!sentinel) taken.set("bus ports", port + busPortIncrement);
  for (const [use, wanted] of [
    ["plain", plainPort],
    ["dashboard", dashboardPort],
  ] as const) {
    if (!wanted) continue;
    const need = `${nodes} nodes need the ${use} ports ${range(wanted)}`;
    if (wanted + nodes - 1 > PORT_MAX) return `${need}; the last port is ${PORT_MAX}`;
    for (const [name, first] of taken) {
      if (Math.abs(first - wanted) >= nodes) continue;
      return `${need}, but their ${name} are ${range(first)}; choose another --${use}-port`;
    }
    taken.set(`${use} ports`, wanted);
  }
  return undefined;
}

/**
 * The size of the deployment that `atoll up` starts (its numbers of nodes, shards and replicas), and the check that
 * these numbers fit together.
 */
import { busPortsProblem, type PortRanges } from "../../supervisor/port-ranges.ts";
import { countPrimaries, PRIMARIES_MIN, replicasOfShard } from "../cluster/members/formation.ts";

export interface Shape extends PortRanges {
  readonly replicas: number;
  readonly durable?: true;
  /** The number of primaries, if --shards has set it. */
  readonly shards?: number | undefined;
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
  return sizeProblem(shape) ?? busPortsProblem(shape);
}

function sizeProblem({ nodes, replicas, shards }: Shape): string | undefined {
  if (shards !== undefined) {
    if (replicasOfShard(nodes, shards) === replicas) return undefined;
    return (
      `--shards ${shards} with ${replicas} replicas for each primary makes ${shards * (replicas + 1)} nodes, ` +
      `not ${nodes}; omit --nodes`
    );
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

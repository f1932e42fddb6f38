/** Plans a new cluster: which nodes are primaries, which slots they own, and which primary each replica has. */
import { SLOT_COUNT } from "../base/hash-slot.ts";

/** With fewer primaries, no majority remains after a failure. redis-cli refuses them too. */
export const PRIMARIES_MIN = 3;

export interface PrimaryPlan {
  /** Index of the node, in the order given. */
  readonly node: number;
  readonly firstSlot: number;
  /** Inclusive. */
  readonly lastSlot: number;
}

export interface ReplicaPlan {
  readonly node: number;
  /** Index of its primary. */
  readonly primary: number;
}

export interface ClusterPlan {
  readonly primaries: readonly PrimaryPlan[];
  readonly replicas: readonly ReplicaPlan[];
}

export type PlanResult =
  | { readonly ok: true; readonly plan: ClusterPlan }
  | { readonly ok: false; readonly reason: string };

/**
 * Plans the layout of `redis-cli --cluster create` (7.0, clusterManagerCommandCreate) for nodes on one host. The first
 * nodes are primaries with equal shares of the slots, rounded to the nearest slot. The other nodes are distributed as
 * replicas: first the same number for each primary, then one each until none is left.
 */
export function planCluster(nodeCount: number, replicasPerPrimary: number): PlanResult {
  const primaryCount = Math.floor(nodeCount / (replicasPerPrimary + 1));
  if (primaryCount < PRIMARIES_MIN) {
    const needed = PRIMARIES_MIN * (replicasPerPrimary + 1);
    const possible = Math.floor(nodeCount / PRIMARIES_MIN) - 1;
    const remedy = possible < 0 ? "" : `; use --replicas ${possible} or --nodes ${needed}`;
    return {
      ok: false,
      reason:
        `${nodeCount} nodes with ${replicasPerPrimary} replicas for each primary make ` +
        `${primaryCount} primaries; a cluster needs ${PRIMARIES_MIN}, so at least ${needed} nodes${remedy}`,
    };
  }
  const primaries = slotShares(primaryCount).map((share, node) => ({ node, ...share }));
  const replicas: ReplicaPlan[] = [];
  for (let node = primaryCount; node < nodeCount; node += 1) {
    replicas.push({ node, primary: (node - primaryCount) % primaryCount });
  }
  return { ok: true, plan: { primaries, replicas } };
}

/** Returns equal shares of the slots, rounded as redis-cli does. */
export function slotShares(primaryCount: number): { firstSlot: number; lastSlot: number }[] {
  const share = SLOT_COUNT / primaryCount;
  const shares: { firstSlot: number; lastSlot: number }[] = [];
  let firstSlot = 0;
  for (let index = 0; index < primaryCount; index += 1) {
    const isLast = index === primaryCount - 1;
    const lastSlot = isLast ? SLOT_COUNT - 1 : Math.round(share * (index + 1) - 1);
    shares.push({ firstSlot, lastSlot });
    firstSlot = lastSlot + 1;
  }
  return shares;
}

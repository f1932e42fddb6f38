/** Lets the cluster manager leave out witnesses, which are nodes that vote but hold no data. */
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { infoText } from "../../../resp/info-fields.ts";
import type { ClusterManager } from "./manager.ts";

/** Returns the primaries that can have slots and replicas. In CLUSTER NODES a witness looks like an empty primary. */
export async function dataPrimaries(manager: ClusterManager): Promise<ManagedNode[]> {
  const found: ManagedNode[] = [];
  for (const node of manager.primaries) {
    const info = node.slots.size === 0 ? await manager.view(node, "INFO") : undefined;
    if (!infoText(info ?? "", "cluster_witnesses")?.includes(node.id)) found.push(node);
  }
  return found;
}

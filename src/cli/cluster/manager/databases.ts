/** Lets the commands of the cluster manager work through all databases of a node. */
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { isError } from "../../../resp/reply.ts";
import type { ClusterManager } from "./manager.ts";

/**
 * Selects each database of the node in turn, and calls `action` for it. Returns the results, or undefined after a
 * failure. A Redis cluster node has one database; in Valkey 9 and Atoll, `cluster-databases` sets the number.
 */
export async function forEachDatabase<T>(
  manager: ClusterManager,
  node: ManagedNode,
  action: (database: number) => Promise<T | undefined>,
): Promise<T[] | undefined> {
  if (node.databaseCount === 0) {
    const reply = await manager.tryCall(node, "CONFIG", "GET", "cluster-databases");
    node.databaseCount = Number(reply?.items[1]?.text ?? 1);
  }
  const results: T[] = [];
  for (let database = 0; database < node.databaseCount; database++) {
    if (database > 0) {
      const reply = await manager.tryCall(node, "SELECT", String(database));
      // A node of a site withholds its last databases until all boxes have them. They are empty.
      if (reply !== undefined && isError(reply, /^ERR DB index is out of range/)) break;
      if (reply?.type === "error") manager.printReplyError(node, reply.text);
      if (reply?.type !== "status") return undefined;
    }
    const result = await action(database);
    if (result === undefined) return undefined;
    results.push(result);
  }
  if (node.databaseCount > 1) await manager.call(node, "SELECT", "0");
  return results;
}

/** Keeps `atoll cluster fix` from serving slots without their keys while a replica of a lost primary has those keys. */

import { instruction } from "../../../health/remedy.ts";
import { slotsText } from "../../../remote/managed-node.ts";
import { Exit } from "../../client/exit.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { holdingsOf } from "../move/slots.ts";

/** Ends the program if there is such a replica. With --cluster-fix-with-unreachable-masters, it only warns. */
export async function protectStrandedKeys(
  manager: ClusterManager,
  slots: readonly number[],
): Promise<void> {
  const { nodes } = manager;
  const orphans = nodes.filter(
    ({ isReplica, primaryId }) => isReplica && !nodes.some(({ id }) => id === primaryId),
  );
  for (const [{ address }, held] of await holdingsOf(manager, slots, orphans)) {
    if (held.size === 0) continue;
    const [example = 0] = held;
    manager.log(
      "warning",
      `*** The replica ${address} has lost its master, but has keys in ${held.size} of these slots, such as ` +
        `${slotsText([example])}. Fixing the slots loses those keys. ${instruction("recover-cluster", { address })}\n`,
    );
    if (!manager.clusterOptions.has("fix-with-unreachable-masters")) throw new Exit(1);
  }
}

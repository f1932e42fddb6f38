/**
 * Warns the user of `atoll cluster` that the cluster is a site (`atoll up --join`), whose keeper may undo manual
 * changes.
 */
import { takesSteps } from "../../../health/site.ts";
import { readKeeperInfo } from "../../../resp/keeper-info.ts";
import type { ClusterManager } from "./manager.ts";

/** Call it after `load`, which has read the INFO of the first node. */
export async function warnOfKeeper(
  manager: ClusterManager,
  risk = "undo this change",
): Promise<void> {
  const [first, ...others] = manager.nodes;
  let state = first?.keeperState;
  // The process of one box may have ended, while those of the others run.
  for (const node of others) {
    if (state !== "absent") break;
    const info = await manager.tryCall(node, "INFO", "cluster");
    state = readKeeperInfo(info?.text ?? "")?.state ?? state;
  }
  if (state === undefined || !takesSteps(state)) return;
  manager.output.printError(
    `[WARNING] A keeper runs this cluster, and may ${risk}. To pause it: CONFIG SET cluster-keeper-paused yes\n`,
  );
}

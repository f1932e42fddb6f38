/** `atoll cluster failover`: promotes a replica in place of its primary. */
import { manualFailoverTimeoutMs } from "../../../cluster/limits.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { poll } from "../../../remote/poll.ts";
import { infoText } from "../../../resp/info-fields.ts";
import type { NodeLine } from "../../../resp/node-lines.ts";
import { addressIn } from "../manager/addresses.ts";
import { doAgree, viewsOf } from "../manager/join.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";

/** A failover is often wanted because a node is silent, which the others may not have noticed yet. */
const ANSWER_WITHIN_MS = 3000;
/** The nodes give up by themselves; an election that has begun by then may still be won. */
const PROMOTED_WITHIN_MS = manualFailoverTimeoutMs + 3000;
const AGREED_WITHIN_MS = 15_000;

export async function failover(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  await manager.load(addressIn(manager, args), ANSWER_WITHIN_MS);
  await warnOfKeeper(manager);
  const replica = manager.nodes[0]!;
  const primary = [...manager.nodes, ...manager.unreachable].find(
    ({ id }) => id === replica.primaryId,
  );
  if (primary === undefined) {
    return manager.refuse(
      `[ERR] Node ${replica.address} is not a replica. Name the replica that should take over.\n`,
    );
  }
  if (primary.slots.size === 0) {
    return manager.refuse(
      `[ERR] The replica's primary ${primary.address} has no slots to take over.\n`,
    );
  }
  const mode = ["takeover", "force"].find((name) => manager.clusterOptions.has(name));
  const obstacle = mode === undefined ? await obstacleOf(manager, replica, primary) : undefined;
  if (obstacle !== undefined) {
    const effect = replica.durable
      ? "succeeds only if the replica has all confirmed writes"
      : "loses the writes that the replica lacks";
    return manager.refuse(`[ERR] ${obstacle}. A forced failover (--force) ${effect}.\n`);
  }
  const { size } = primary.slots;
  manager.log("info", `>>> ${replica.address} takes over ${size} slots from ${primary.address}\n`);
  if (mode !== "takeover") await untilEligible(manager, replica);
  const words = mode === undefined ? [] : [mode.toUpperCase()];
  if ((await manager.call(replica, "CLUSTER", "FAILOVER", ...words)) === undefined) return false;
  const hasEnded = async (): Promise<boolean> =>
    (await manager.updateNode(replica)) === undefined || !replica.isReplica;
  await poll(hasEnded, PROMOTED_WITHIN_MS);
  if (replica.isLost) return false;
  if (replica.isReplica) {
    const remedy = replica.durable
      ? "CLUSTER FAILOVER LOSE-DATA continues without a majority, and may lose confirmed writes"
      : "--takeover promotes the replica without an election";
    const cause =
      mode === undefined
        ? "it did not catch up with its primary in time, or got too few votes"
        : `it got too few votes. If the majority is lost for good, ${remedy}`;
    return manager.refuse(`[ERR] Node ${replica.address} has not taken over: ${cause}.\n`);
  }
  await untilKnown(manager);
  if (replica.durable && mode === "takeover")
    manager.warnOnce(
      "The new primary serves clients only while it reaches a majority of the durable copies; " +
        "see cluster_durable_trouble in its INFO.",
    );
  manager.log("success", `[OK] ${replica.address} is the primary now.\n`);
  return true;
}

/** The replica would accept the command, pause its primary's writes for seconds, and then give up in silence. */
async function obstacleOf(
  manager: ClusterManager,
  replica: ManagedNode,
  primary: ManagedNode,
): Promise<string | undefined> {
  if (manager.failedIds.has(primary.id)) return `The primary ${primary.address} does not answer`;
  const info = (await manager.tryCall(replica, "INFO", "replication"))?.text ?? "";
  return infoText(info, "master_link_status") === "down"
    ? `Node ${replica.address} is not in sync with its primary ${primary.address}`
    : undefined;
}

/** Nodes vote only for one that they know as a replica. That takes a moment after it has become one. */
async function untilEligible(manager: ClusterManager, replica: ManagedNode): Promise<void> {
  const knows = (lines: readonly NodeLine[]): boolean =>
    lines.length === 0 ||
    lines.some((it) => it.id === replica.id && it.primaryId === replica.primaryId);
  await poll(async () => [...(await viewsOf(manager)).values()].every(knows), AGREED_WITHIN_MS);
}

async function untilKnown(manager: ClusterManager): Promise<void> {
  const isKnown = async (): Promise<boolean> => {
    // The former primary says nothing while it loads the data of the new one.
    const views = [...(await viewsOf(manager))].filter(([, lines]) => lines.length > 0);
    for (const [node, lines] of views) node.update(lines.find(({ id }) => id === node.id)!);
    return doAgree(new Map(views));
  };
  if (!(await poll(isKnown, AGREED_WITHIN_MS)))
    manager.warnOnce("Not all nodes know the new primary yet.");
}

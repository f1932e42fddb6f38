/**
 * The dashboard's actions on a cluster: failing over, adding or removing a node, and rebalancing. Each returns a
 * sentence that tells the user the result.
 */

import { counted } from "../../../base/text/format.ts";
import { deletedNodeUnaware } from "../../../base/tools/tool-warnings.ts";
import { isAnswering, typedAddress } from "../../../dashboard/action-plans.ts";
import type { FailoverMode } from "../../../dashboard/protocol.ts";
import { type FleetNode, nodeAt, replicasOf, slotCountOf } from "../../../deployment/fleet.ts";
import { runTool } from "./tool.ts";
import { JobFailure, type Work } from "./work.ts";

export async function failOverInCluster(
  work: Work,
  replica: FleetNode,
  mode: FailoverMode,
): Promise<string> {
  const primary = nodeAt(work.fleet, replica.primary)!;
  work.summary = `${replica.label} is taking over from ${primary.label}.`;
  await runTool(work, "failover", replica.address, ...(mode === "safe" ? [] : [`--${mode}`]));
  return (
    `${replica.label} is now the primary of ${counted(slotCountOf(primary), "slot")}, ` +
    `in place of ${primary.label}.`
  );
}

export async function addNode(work: Work, typed: string, primary?: FleetNode): Promise<string> {
  const address = typedAddress(typed)!;
  work.summary = `Adding ${address}.`;
  // A node without a password would take the tool for a local client, wherever the visitor is.
  const greeting = await work.visitor.ask(address, [["CLUSTER", "INFO"]]);
  if (!Array.isArray(greeting) && greeting.code === "denied")
    throw new JobFailure(`${address} cannot be added. ${greeting.text}`);
  const role = primary === undefined ? [] : ["--replica", "--primary-id", primary.id];
  await runTool(work, "add-node", address, entrance(work), ...role);
  return primary === undefined
    ? `${address} has joined as a primary without slots. Rebalance to give it its share.`
    : `${address} has joined as a replica of ${primary.label}.`;
}

export async function rebalance(work: Work): Promise<string> {
  work.summary = "Rebalancing the slots.";
  await runTool(work, "rebalance", entrance(work), "--use-empty-primaries");
  return `${counted(work.progress?.total ?? 0, "slot")} have moved. Each primary has its share.`;
}

export async function removeNode(work: Work, node: FleetNode): Promise<string> {
  const from = entrance(work, node);
  if (node.slots.length > 0) {
    work.summary = `Moving the slots of ${node.label} to the other primaries.`;
    await runTool(work, "rebalance", from, "--use-empty-primaries", "--weight", `${node.id}=0`);
    // Without slots it may have become a replica. Its load can take longer than del-node waits.
    for (const { address } of [node, ...replicasOf(work.fleet, node)].filter(isAnswering)) {
      const state = (): Promise<unknown> =>
        work.tryAsk(address, ["CLUSTER", "NODES"]).then((reply) => reply?.text.split(" ", 1)[0]);
      await work.until(async () => (await state()) !== "LOADING");
    }
  }
  work.summary = `Removing ${node.label}.`;
  // The page has asked, with the same warning.
  const warnings = await runTool(work, "del-node", from, node.id, "--cluster-yes");
  const left = `${node.label} has left the cluster.`;
  if (warnings.includes(deletedNodeUnaware))
    return `${left} It could not be told about its removal, so delete its nodes.conf before it starts again.`;
  return node.isSelf
    ? `${left} It serves this page, so open the dashboard of another node to see the cluster.`
    : `${left} It is empty, and can be shut down.`;
}

/** Returns the address of the node at which the tool learns of the others. */
function entrance({ fleet, visitor }: Work, leaving?: FleetNode): string {
  if (!leaving?.isSelf) return visitor.ownAddress;
  const others = fleet.nodes.filter((node) => node !== leaving && isAnswering(node));
  return (others.find(({ slots }) => slots.length > 0) ?? others[0] ?? leaving).address;
}

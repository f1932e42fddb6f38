/**
 * `atoll verify --keep`: when the nodes of a shard hold different data, overwrites the differing nodes with the data of
 * the chosen one.
 */
import { poll } from "../../remote/poll.ts";
import { readComparison } from "../../resp/comparison-info.ts";
import { infoText } from "../../resp/info-fields.ts";
import { type NodeLine, parseClusterNodes } from "../../resp/node-lines.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { untilLinked } from "./compare.ts";
import { type Nodes, nameOf, POLL_MS, say } from "./nodes.ts";

const FAILOVER_MS_MAX = 30_000;

/** Uses the result of the last comparison, because a new one could overwrite the version that is to be kept. */
export async function keepVersion(nodes: Nodes, name: string, isConfirmed: boolean): Promise<void> {
  const shards = (await nodes.shards()).map(({ primary, replicas }) => [primary, ...replicas]);
  const kept = shards.flat().find((node) => nameOf(node) === name);
  if (kept === undefined)
    throw new Error(`--keep needs one of these nodes: ${shards.flat().map(nameOf).join(", ")}`);
  const members = shards.find((each) => each.includes(kept))!;
  const status = readComparison(await nodes.info(members[0]!));
  const versions = status?.versions ?? [];
  const keptIds = versions.find((ids) => ids.includes(kept.id));
  if (keptIds === undefined || versions.length < 2)
    throw new Error(`the last comparison found no difference with ${name}; run atoll verify first`);
  if (status?.repairedId === kept.id)
    throw new Error(
      `${name} has already been overwritten with a new copy; its log says where its old files are`,
    );
  for (const holder of members.filter(({ id }) => keptIds.includes(id))) {
    if (readComparison(await nodes.info(holder))?.lastMs !== status?.lastMs)
      throw new Error(
        `${nameOf(holder)} has reloaded its data since the last comparison; run atoll verify again`,
      );
  }
  const losers = members.filter(({ id }) => versions.flat().includes(id) && !keptIds.includes(id));
  if (!isConfirmed) {
    const names = losers.map(nameOf).join(", ");
    writeText(1, `Replace all data on ${names} with the data of ${name}? (type 'yes' to accept): `);
    if ((await readLine()).trim() !== "yes")
      throw new Error("the replacement was not confirmed. Nothing was changed");
  }
  // One node at a time, so that the others can still confirm writes.
  for (const loser of losers) {
    const primaryId = await followedId(nodes, loser, kept, keptIds);
    say(`${nameOf(loser)} will receive a new copy of the data.`);
    await nodes.call(loser, "CLUSTER", "VERIFY", "COPY", primaryId);
    if (!(await untilLinked(nodes, loser)))
      throw new Error(`${nameOf(loser)} has not received its new copy of the data; see its log`);
  }
}

/**
 * Makes `loser` a connected replica of a node with the kept version, by a failover if necessary. Returns that node's
 * ID.
 */
async function followedId(
  nodes: Nodes,
  loser: NodeLine,
  kept: NodeLine,
  keptIds: readonly string[],
): Promise<string> {
  let primaryId = "";
  const followsKept = async (): Promise<boolean> => {
    const lines = parseClusterNodes((await nodes.call(loser, "CLUSTER", "NODES")).text);
    primaryId = lines.find(({ id }) => id === loser.id)?.primaryId ?? "";
    return keptIds.includes(primaryId);
  };
  if (!(await followsKept()) && infoText(await nodes.info(kept), "role") === "slave") {
    say(`${nameOf(kept)} becomes the primary.`);
    await nodes.call(kept, "CLUSTER", "FAILOVER");
  }
  if ((await poll(followsKept, FAILOVER_MS_MAX, POLL_MS)) && (await untilLinked(nodes, loser)))
    return primaryId;
  throw new Error(
    `${nameOf(loser)} has not become a connected replica of ${nameOf(kept)}; run this command again`,
  );
}

/** For tests of a durable shard that is made by hand. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { until } from "../servers/server.ts";
import type { ClusterMember, TestCluster } from "./cluster.ts";

export const withFile = ["--appendonly", "yes"];
export const durable = [...withFile, "--cluster-durable", "yes"];

export async function factsOf(member: ClusterMember) {
  return readDurableFacts(String(await member.call("INFO", "cluster")))!;
}

/** A replica that considers its primary failed may depose it at any moment. */
async function blamesPrimary(member: ClusterMember): Promise<boolean> {
  const nodes = String(await member.call("CLUSTER", "NODES"));
  const primaryId = /myself,slave\S* (\w+)/.exec(nodes)?.[1];
  return primaryId !== undefined && new RegExp(`^${primaryId} \\S+ \\S*,fail\\b`, "m").test(nodes);
}

/** Returns the primary, once three copies are current and no election is pending. */
export async function untilWhole({ runningMembers }: TestCluster): Promise<ClusterMember> {
  let primary: ClusterMember | undefined;
  const isWhole = async () => {
    for (const member of runningMembers) if (await blamesPrimary(member)) return false;
    for (const member of runningMembers) {
      const facts = await factsOf(member);
      const isOk = String(await member.call("CLUSTER", "INFO")).includes("state:ok");
      if (isOk && facts?.state === "confirming" && facts.currentIds.length === 3) primary = member;
    }
    return primary !== undefined;
  };
  await until(isWhole, 30_000, () => runningMembers.map(({ log }) => log).join("\n\n"));
  return primary!;
}

export const folderOf = ({ directory }: ClusterMember) => join(directory, "appendonlydir");
export const logOf = (member: ClusterMember) =>
  join(folderOf(member), readdirSync(folderOf(member)).find((name) => name.endsWith("incr.aof"))!);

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

/** Returns the primary, once three copies are current. */
export async function untilWhole({ runningMembers }: TestCluster): Promise<ClusterMember> {
  let primary: ClusterMember | undefined;
  const isWhole = async () => {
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

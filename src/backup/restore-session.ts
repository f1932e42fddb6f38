/**
 * Finds out how a primary can take a restore. In a session (CLIENT RESTORING), Atoll suspends eviction and its limit
 * for data.
 */
import { ManagedNode } from "../remote/managed-node.ts";
import { infoReplicas, infoVersion } from "../resp/info-fields.ts";
import type { Abilities } from "./large/splitter.ts";
import type { Words } from "./large/staging.ts";
import { ask, isForbidden, type Shard } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

/** Returns false if the server has no sessions, or denies them to this user. */
async function allowsSession(tool: BackupTool, node: ManagedNode): Promise<boolean> {
  return (await tool.tryCall(node, "CLIENT", "RESTORING", "OFF"))?.type === "integer";
}

export async function abilitiesOf(
  tool: BackupTool,
  shard: Shard,
  hasLargeSeries: boolean,
): Promise<Abilities> {
  const isAtoll = infoVersion(shard.info, "atoll") !== undefined;
  const hasSession = isAtoll && (await allowsSession(tool, shard.node));
  return {
    isAtoll,
    isValkey: infoVersion(shard.info, "valkey") !== undefined,
    hasSession,
    appendsSeries: hasSession && hasLargeSeries && (await haveReplicasSessions(tool, shard)),
  };
}

/** Returns whether the user may run these commands, and transactions. A server checks that when it queues a command. */
export async function allowsAll(
  tool: BackupTool,
  node: ManagedNode,
  commands: readonly Words[],
): Promise<boolean> {
  // Outside of a transaction, DISCARD and EXEC always fail, but their errors say why.
  if (isForbidden(await tool.tryCall(node, "DISCARD"))) return false;
  if (/NOPERM|unknown command/.test((await tool.tryCall(node, "EXEC"))?.text ?? "")) return false;
  if ((await tool.tryCall(node, "MULTI"))?.type !== "status") return false;
  let isAllowed = true;
  for (const words of commands) isAllowed &&= !isForbidden(await tool.tryCall(node, ...words));
  await ask(node, "DISCARD");
  return isAllowed;
}

/** A server that has sessions also knows RESTORE ... APPEND. */
async function haveReplicasSessions(tool: BackupTool, { info }: Shard): Promise<boolean> {
  for (const { host, port } of infoReplicas(info)) {
    const replica = new ManagedNode(host, port);
    const isOpen = (await tool.open(replica)) === undefined;
    const hasSession = isOpen && (await allowsSession(tool, replica));
    replica.connection?.close();
    if (!hasSession) return false;
  }
  return true;
}

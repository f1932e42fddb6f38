/** Sends the keys of a backup to a primary, for `restore`. */
import { keyHashSlot } from "../../../base/hash-slot.ts";
import { encodeAround, encodeCommand } from "../../../resp/command.ts";
import type { ClusterManager } from "../manager/manager.ts";
import type { ManagedNode } from "../manager/node.ts";
import type { BackupKey } from "./backup-files.ts";

/**
 * FLUSHALL also works where RESTORE does not: while the cluster is down, or for a user without that command. So a RESTORE
 * is tried that can only fail, for its payload or for memory that FLUSHALL will free.
 */
export async function whyNoRestore(
  manager: ClusterManager,
  node: ManagedNode,
): Promise<string | undefined> {
  let number = 0;
  while (!node.slots.has(keyHashSlot(String(number)))) number++;
  const reply = await manager.tryCall(node, "RESTORE", String(number), "0", "", "REPLACE");
  const text = reply?.text ?? "the connection is lost";
  return /^(ERR DUMP payload|OOM )/.test(text) ? undefined : text;
}

/** Sends all keys at once. Returns false, and prints why, if one is refused. */
export async function sendKeys(
  manager: ClusterManager,
  node: ManagedNode,
  keys: readonly BackupKey[],
): Promise<boolean> {
  const { connection } = node;
  if (connection === undefined) return false;
  const pieces: Uint8Array[] = [];
  let selected = node.databaseCount > 1 ? -1 : 0;
  let replies = keys.length;
  for (const { database, key, expiresMs, payload } of keys) {
    if (database !== selected) {
      pieces.push(encodeCommand(["SELECT", String(database)]));
      selected = database;
      replies++;
    }
    pieces.push(
      ...encodeAround(["RESTORE", key, String(expiresMs)], [payload], ["ABSTTL", "REPLACE"]),
    );
  }
  connection.sendBytes(Buffer.concat(pieces));
  for (; replies > 0; replies--) {
    const reply = await connection.reply().catch(({ message }: Error) => message);
    if (typeof reply !== "string" && reply.type !== "error") continue;
    manager.printReplyError(node, typeof reply === "string" ? reply : reply.text);
    return false;
  }
  return true;
}

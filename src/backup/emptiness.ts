/**
 * Decides whether running servers are empty, for a restore or a salvage. An uplink's hashes do not count as data,
 * because a running uplink writes one of them again as soon as a server has been flushed or has lost its keys.
 */
import { infoDatabases, infoKeyCount } from "../resp/info-fields.ts";
import { isSiteBookkeeping } from "../uplink/names.ts";
import type { Shard } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

/** A shard with more keys is assumed to have data, so that the reply to KEYS stays small. */
const listedKeysMax = 10_000;

/** Returns true if any shard has keys other than an uplink's hashes, or keys that this user may not list. */
export async function hasData(tool: BackupTool, shards: readonly Shard[]): Promise<boolean> {
  if (shards.some(({ info }) => infoKeyCount(info) > listedKeysMax)) return true;
  for (const { node, info } of shards) {
    for (const { database } of infoDatabases(info)) {
      const isSelected =
        node.databaseCount === 1 ||
        (await tool.tryCall(node, "SELECT", String(database)))?.text === "OK";
      if (!isSelected) return true;
      const reply = await tool.tryCall(node, "KEYS", "*");
      if (reply?.type !== "array" || !reply.items.every(({ text }) => isSiteBookkeeping(text)))
        return true;
    }
  }
  return false;
}

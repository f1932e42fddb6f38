/**
 * Decides whether the target of a restore is empty. A running uplink writes its losses hash again after a FLUSHALL, so
 * an operator could never empty a site if that hash counted as data.
 */
import { infoDatabases, infoKeyCount } from "../resp/info-fields.ts";
import { isLossesKey } from "../uplink/names.ts";
import { ask, type Shard } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

/** Each uplink has at most one losses hash. A shard with more keys than this has data, and is not asked for names. */
const listedKeysMax = 100;

/** Returns true if any shard has a key other than a losses hash, or has keys that this user may not list. */
export async function hasData(tool: BackupTool, shards: readonly Shard[]): Promise<boolean> {
  if (shards.some(({ info }) => infoKeyCount(info) > listedKeysMax)) return true;
  for (const { node, info } of shards) {
    for (const { database } of infoDatabases(info)) {
      if (node.databaseCount > 1) await ask(node, "SELECT", String(database));
      const reply = await tool.tryCall(node, "KEYS", "*");
      if (reply?.type !== "array" || !reply.items.every(({ text }) => isLossesKey(text)))
        return true;
    }
  }
  return false;
}

/** Sends each key of a backup to the primary that owns its slot, as part of a restore. */

import { globMatch } from "../base/text/glob.ts";
import { SlotMap } from "../remote/slot-map.ts";
import { encodeAround, encodeCommand } from "../resp/command.ts";
import { infoVersion } from "../resp/info-fields.ts";
import type { BackupPart } from "./plain-files.ts";
import type { BackupKey, BackupReader } from "./reader.ts";
import { nextReply, refusalOf, type Shard } from "./shards.ts";

/** Returns the keys in batches, by their new primary. Those of slots that belonged to other nodes have none. */
export function* sharesOf(
  reader: BackupReader,
  part: BackupPart,
  shards: readonly Shard[],
): Generator<Map<Shard | undefined, BackupKey[]>> {
  const owners = SlotMap.of(shards, ({ node }) => node.slots);
  const valkeys = new Set(shards.filter(({ info }) => infoVersion(info, "valkey") !== undefined));
  for (const batch of reader.batches(part, (slot) => valkeys.has(owners.ownerOf(slot)!)))
    yield Map.groupBy(batch, ({ slot }) =>
      part.slots.has(slot) ? owners.ownerOf(slot) : undefined,
    );
}

export function isWanted({ key }: Pick<BackupKey, "key">, pattern: string | undefined): boolean {
  return pattern === undefined || globMatch(pattern, key);
}

/** Some clients say "never" with the largest integer, which a double rounds up. */
function timeText(ms: number): string {
  return String(ms < 2 ** 63 ? ms : 2n ** 63n - 1n);
}

/** Sends all keys at once. */
export async function sendKeys({ node }: Shard, keys: readonly BackupKey[]): Promise<void> {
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
      ...encodeAround(["RESTORE", key, timeText(expiresMs)], [payload], ["ABSTTL", "REPLACE"]),
    );
  }
  node.connection!.sendBytes(Buffer.concat(pieces));
  for (; replies > 0; replies--) {
    const reply = await nextReply(node);
    if (reply.type === "error") throw refusalOf(node, "keys", reply);
  }
}

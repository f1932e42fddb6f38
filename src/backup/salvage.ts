/**
 * Makes the backup of `atoll backup --salvage` from whatever copies are left in an outage. It is stored under a name of
 * its own, so that neither the retention nor the schedule of any release takes it for a regular backup.
 */
import { capture } from "./capture.ts";
import { type Entry, listEntries, nextNumber } from "./catalog.ts";
import { FolderStore } from "./folder-store.ts";
import { checkEncryption } from "./key-choice.ts";
import type { Order } from "./make.ts";
import { missingSlots, type Place, salvageWarning } from "./open.ts";
import { Series } from "./series.ts";
import type { Shard } from "./shards.ts";
import { nameOf, type SourceName, salvagedName, secondName } from "./source-name.ts";
import type { Store } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Salvaged {
  readonly name: string;
  readonly number: number;
  readonly missingSlots: number;
}

/** `shards` is the result of `findSurvivors`. */
export async function salvage(
  tool: BackupTool,
  place: Place,
  shards: readonly Shard[],
  { address, allowsUnencrypted, configuration }: Omit<Order, "keep" | "ageMsMin">,
): Promise<Salvaged> {
  const source = place.name ? { name: place.name } : await nameOf(tool, address, shards);
  const name = salvagedName(source.name);
  if (place.store instanceof FolderStore) await place.store.prepare(true);
  const series = new Series(tool, place, name, {}, () => false);
  await series.read();
  if (!allowsUnencrypted)
    await checkEncryption(place, [await regularEntries(place.store, source), series.entries]);
  await series.finishCut(configuration !== undefined);
  const manifest = await capture(tool, {
    address,
    shards,
    spool: series.spool,
    secret: place.secrets?.at(-1),
    number: nextNumber(series.entries),
    keep: undefined,
    origin: undefined,
    configuration,
    isSalvaged: true,
  });
  await series.send(manifest);
  tool.say(
    "warning",
    `${salvageWarning(manifest)} To restore it, run atoll restore with --name ${name}.`,
  );
  return { name, number: manifest.number, missingSlots: missingSlots(manifest).size };
}

async function regularEntries(store: Store, source: SourceName): Promise<Entry[]> {
  const second = source.origin === undefined ? [] : await listEntries(store, secondName(source));
  return second.length > 0 ? second : listEntries(store, source.name);
}

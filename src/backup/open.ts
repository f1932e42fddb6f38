/** Finds a backup in a folder or an S3 bucket, and presents it as RDB files to the code that restores or unpacks it. */

import { slotsText } from "../remote/managed-node.ts";
import type { Secrets } from "../secret/secret.ts";
import { choose, dwarfs, isWhole, readCatalog } from "./catalog.ts";
import { type SavedConfiguration, unpackConfiguration } from "./configuration.ts";
import { type Manifest, Packer, totalOf } from "./format.ts";
import { fileSource } from "./pieces.ts";
import { type BackupPart, slotsIn } from "./plain-files.ts";
import { Spool } from "./spool.ts";
import type { Store } from "./store.ts";
import type { BackupTool } from "./tool.ts";
import { download } from "./transfer.ts";

export function timeText({ createdMs }: Manifest): string {
  return new Date(createdMs).toISOString().replace(/T(.*)\..*/, " $1 UTC");
}

export function missingSlots({ files }: Manifest): Set<number> {
  return slotsIn().difference(slotsIn(files.flatMap(({ slots }) => slots)));
}

/** Returns the sentences that accompany a salvaged backup wherever it is shown. */
export function salvageWarning(manifest: Manifest): string {
  const missing = missingSlots(manifest);
  const gap = missing.size > 0 ? ` It lacks all keys of the slots ${slotsText(missing)}.` : "";
  return `Backup ${manifest.number} was salvaged from an outage, so its data may be older than its date.${gap}`;
}

/** Where backups are, and how they open. */
export interface Place {
  readonly store: Store;
  readonly name: string | undefined;
  readonly secrets: Secrets | undefined;
  /** For the spool. */
  readonly workFolder: string;
}

/**
 * If `use` fails, the download stays for the next try. With `useConfiguration`, the backup must have a configuration,
 * which that function gets before the download.
 */
export async function withBackup(
  tool: BackupTool,
  { store, name, secrets, workFolder }: Place,
  number: number | undefined,
  use: (parts: BackupPart[], sameOptions: string) => unknown,
  useConfiguration?: (saved: SavedConfiguration) => unknown,
): Promise<void> {
  const entries = await readCatalog(store, name);
  const backup = choose(entries, store.address, number);
  const { manifest, source } = backup;
  const packer = Packer.of(manifest, secrets);
  tool.say(
    "info",
    `Backup ${backup.number} of ${source || store.address}, from ${timeText(manifest)}`,
  );
  if (manifest.isSalvaged) tool.say("warning", salvageWarning(manifest));
  const larger = entries
    .filter(isWhole)
    .findLast((each) => each.source === source && dwarfs(each, backup));
  if (number === undefined && larger !== undefined)
    tool.say(
      "warning",
      `Backup ${larger.number} is much larger, in total or in one shard: ` +
        `it has ${totalOf(larger.manifest, "keys")} keys. To use it instead, select it with --number.`,
    );
  if (useConfiguration !== undefined) await useConfiguration(unpackConfiguration(packer, manifest));
  else if (manifest.configuration !== undefined)
    tool.say(
      "info",
      "The backup's users and settings are left out. Add --with-configuration to include them.",
    );
  const spool = new Spool(workFolder, `from ${store.folder ?? store.address}`);
  await download(store, spool, backup, tool.begin);
  await use(
    manifest.files.map(({ slots, bytes, pieces }, file) => ({
      name: `file ${file + 1} of backup ${backup.number}`,
      length: bytes,
      slots: slotsIn(slots),
      chunks: fileSource(spool.folder, file, pieces, packer),
    })),
    ` with${source && ` --name ${source}`} --number ${backup.number}`,
  );
  spool.clear();
}

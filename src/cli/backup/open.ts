/** Finds a backup in a target, and offers it as RDB files. */
import { choose, dwarfs, isWhole, readCatalog } from "../../backup/catalog.ts";
import { type Manifest, Packer, totalOf } from "../../backup/format.ts";
import { unpackFile } from "../../backup/pieces.ts";
import { download } from "../../backup/transfer.ts";
import { type BackupPart, slotsIn } from "../cluster/backup/backup-files.ts";
import { say, stepsOf } from "../cluster/backup/steps.ts";
import type { Job } from "./job.ts";

export function timeText({ createdMs }: Manifest): string {
  return new Date(createdMs).toISOString().replace(/T(.*)\..*/, " $1 UTC");
}

/** If `use` fails, the download stays for the next try. */
export async function withBackup(
  job: Job,
  target: string,
  use: (parts: BackupPart[], sameOptions: string) => unknown,
): Promise<void> {
  const { manager } = job;
  const [store, secrets, number] = [job.store(target), job.secrets(), job.count("number")];
  const entries = await readCatalog(store, job.name);
  const backup = choose(entries, target, number);
  const { manifest, source } = backup;
  const packer = Packer.of(manifest, secrets);
  say(manager, "info", `Backup ${backup.number} of ${source}, from ${timeText(manifest)}`);
  const larger = entries
    .filter(isWhole)
    .findLast((each) => each.source === source && dwarfs(each, backup));
  if (number === undefined && larger !== undefined)
    say(
      manager,
      "warning",
      `Backup ${larger.number} is much larger, in all or in one shard: it has ${totalOf(larger.manifest, "keys")} keys. --number chooses it.`,
    );
  const spool = job.spool(`from ${target}`);
  await download(store, spool, backup, stepsOf(manager));
  await use(
    manifest.files.map(({ slots, bytes }, file) => ({
      name: `file ${file + 1} of backup ${backup.number}`,
      length: bytes,
      slots: slotsIn(slots),
      chunks: () => unpackFile(spool.folder, manifest, file, packer),
    })),
    ` with --name ${source} --number ${backup.number}`,
  );
  spool.clear();
}

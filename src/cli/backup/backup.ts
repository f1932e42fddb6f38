/** `atoll backup`: makes, lists and unpacks backups. */
import { appendFileSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isFinished, isWhole, readCatalog } from "../../backup/catalog.ts";
import { totalOf } from "../../backup/format.ts";
import { BackupFault } from "../../backup/store.ts";
import { attempt } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes.ts";
import { megabytes } from "../../base/megabytes.ts";
import { failureOf, syncDirectory } from "../../io/files/disk.ts";
import type { BackupPart } from "../cluster/backup/backup-files.ts";
import { bytesStep, say } from "../cluster/backup/steps.ts";
import { slotRanges } from "../cluster/manager/node.ts";
import { commonHelp, type Job, runJob } from "./job.ts";
import { makeBackup } from "./make.ts";
import { timeText, withBackup } from "./open.ts";

const HELP = `usage: atoll backup HOST:PORT TARGET [--keep N] [--if-older TIME]
       atoll backup --list TARGET
       atoll backup --unpack TARGET FOLDER [--number N]

Saves all data of a server or a cluster, also of Redis or Valkey. TARGET is a folder, or
s3://bucket/name. After an interruption, the same command continues the upload.

  --keep N                 then delete all but the newest N backups of this source (default: none)
  --if-older TIME          for timers: only if the data has changed, and the newest is as old as 30m, 6h ...
  --list                   show the backups
  --unpack                 write one as plain RDB files
  --number N               which one (default: the newest)
${commonHelp}`;

/** Returns the exit code. */
export function backup(argv: readonly string[]): Promise<number> {
  return runJob("backup", argv, HELP, (job) =>
    job.has("list") ? list(job) : job.has("unpack") ? unpack(job) : makeBackup(job),
  );
}

async function list(job: Job): Promise<void> {
  const [target = ""] = job.expect("--list TARGET", "keep", "if-older", "unpack", "number");
  const entries = (await readCatalog(job.store(target), job.name)).filter(isFinished);
  const backups = entries.filter(isWhole);
  const rows = backups.map(({ source, number, manifest }) => [
    ...[source, String(number), timeText(manifest), String(totalOf(manifest, "keys"))],
    ...[megabytes(totalOf(manifest, "storedBytes")), manifest.key ? "yes" : "no"],
  ]);
  const table = [["name", "number", "made", "keys", "size", "encrypted"], ...rows];
  const widths = table[0]!.map((_, at) =>
    table.reduce((most, row) => Math.max(most, row[at]!.length), 0),
  );
  const lines = table.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at]!))
      .join("  ")
      .trimEnd(),
  );
  job.manager.print(`${rows.length > 0 ? lines.join("\n") : "There is no backup."}\n`);
  job.result["backups"] = backups.map(({ source, manifest }) => ({ name: source, ...manifest }));
  const flaws = entries.flatMap(({ folder, flaw }) => (flaw ? `${folder} ${flaw}` : []));
  if (flaws.length > 0) throw new BackupFault(flaws.join("; "));
}

async function unpack(job: Job): Promise<void> {
  const [target = "", folder = ""] = job.expect("--unpack TARGET FOLDER", "keep", "if-older");
  if (attempt(() => readdirSync(folder))?.length) throw new BackupFault(`${folder} is not empty`);
  await withBackup(job, target, (parts) => {
    const temporary = join(folder, "unfinished");
    const failure = failureOf(() => writeFiles(job, parts, folder, temporary));
    attempt(() => rmSync(temporary));
    if (failure !== undefined) throw new BackupFault(`Cannot unpack into ${folder}: ${failure}`);
    say(job.manager, "success", `${folder} has ${readdirSync(folder).sort().join(", ")}.`);
  });
}

/** With `nodes.json`, the folder is one that `restore` reads. */
function writeFiles(
  { manager }: Job,
  parts: readonly BackupPart[],
  folder: string,
  temporary: string,
): void {
  mkdirSync(folder, { recursive: true });
  const count = bytesStep(manager, "Unpacking", parts);
  const nodes = parts.map(({ chunks, slots }, index) => {
    for (const chunk of chunks()) {
      appendFileSync(temporary, chunk, { mode: 0o600, flush: true });
      count(chunk.length);
    }
    renameSync(temporary, join(folder, `shard-${index + 1}.rdb`));
    return {
      name: String(index + 1),
      slots: slotRanges(slots).map(({ first, last }) => [first, last]),
    };
  });
  writeFileSync(join(folder, "nodes.json"), `${JSON.stringify(nodes)}\n`, { flush: true });
  syncDirectory(toByteText(folder));
}

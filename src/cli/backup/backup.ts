/** `atoll backup`: makes, lists, checks and unpacks backups. */

import { isFinished, isWhole, readCatalog } from "../../backup/catalog.ts";
import { checkBackup } from "../../backup/check.ts";
import { totalOf } from "../../backup/format.ts";
import { makeBackup } from "../../backup/make.ts";
import { timeText } from "../../backup/open.ts";
import { BackupFault } from "../../backup/store.ts";
import { unpackBackup } from "../../backup/unpack.ts";
import { megabytes } from "../../base/text/megabytes.ts";
import { commonHelp, type Job, runJob } from "./job.ts";

const HELP = `usage: atoll backup HOST:PORT TARGET [--keep N] [--if-older TIME]
       atoll backup --list TARGET
       atoll backup --check TARGET
       atoll backup --unpack TARGET FOLDER [--number N]

Saves all data of a server or a cluster, also of Redis or Valkey. TARGET is a folder, or
s3://bucket/name. After an interruption, the same command continues the upload.

  --keep N                 then delete all but the newest N backups of this source (default: none)
  --if-older TIME          for timers: only if the data has changed, and the newest is as old as 30m, 6h ...
  --list                   show the backups
  --check                  test that the newest one opens with this key and these rights
  --unpack                 write one as plain RDB files
  --number N               which one (default: the newest)
${commonHelp}`;

/** Returns the exit code. */
export function backup(argv: readonly string[]): Promise<number> {
  return runJob("backup", argv, HELP, (job) => {
    if (job.has("check")) return check(job);
    return job.has("list") ? list(job) : job.has("unpack") ? unpack(job) : make(job);
  });
}

function check(job: Job): Promise<void> {
  const [target = ""] = job.expect(
    "--check TARGET",
    "keep",
    "if-older",
    "list",
    "unpack",
    "number",
  );
  return checkBackup(job.tool, job.place(target), job.result);
}

async function list(job: Job): Promise<void> {
  const [target = ""] = job.expect("--list TARGET", "keep", "if-older", "unpack", "number");
  const entries = (await readCatalog(job.store(target), job.name)).filter(isFinished);
  const backups = entries.filter(isWhole);
  const rows = backups.map(({ source, number, manifest }) => [
    ...[source || ".", String(number), timeText(manifest), String(totalOf(manifest, "keys"))],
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

function unpack(job: Job): Promise<void> {
  const [target = "", folder = ""] = job.expect("--unpack TARGET FOLDER", "keep", "if-older");
  return unpackBackup(job.tool, job.place(target), job.count("number"), folder);
}

function make(job: Job): Promise<void> {
  const [server = "", target = ""] = job.expect("HOST:PORT TARGET", "number");
  const [address, place] = [job.address(server), job.place(target)];
  const order = { address, keep: job.count("keep"), ageMsMin: job.durationMs("if-older") };
  return makeBackup(job.tool, place, order, job.result);
}

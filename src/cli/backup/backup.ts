/** `atoll backup`: makes, lists, checks and unpacks backups. */

import { Outage } from "../../backup/capture.ts";
import { isFinished, isWhole, readCatalog, unfinishedText } from "../../backup/catalog.ts";
import { checkBackup } from "../../backup/check.ts";
import type { SavedConfiguration } from "../../backup/configuration.ts";
import { totalOf } from "../../backup/format.ts";
import { makeBackup } from "../../backup/make.ts";
import { salvageWarning, timeText } from "../../backup/open.ts";
import { salvage } from "../../backup/salvage.ts";
import { BackupFault } from "../../backup/store.ts";
import { findSurvivors } from "../../backup/survivors.ts";
import { unpackBackup } from "../../backup/unpack.ts";
import { alignColumns } from "../../base/text/columns.ts";
import { bytesText } from "../../base/text/format.ts";
import { type CommandTable, duration, flag } from "../../base/tools/option-rows.ts";
import { configurationToSave, savedAsFile } from "../../box/share/saved.ts";
import { commandLine } from "../../supervisor/texts.ts";
import { commonOptions, type Job, runJob, wholeNumber } from "./job.ts";
import { findLocalSite, UnreadConfiguration } from "./site-configuration.ts";

export const backupTable = {
  name: "backup",
  usage: [
    "HOST:PORT TARGET [--keep N] [--if-older TIME]",
    "HOST:PORT TARGET --salvage",
    "--list TARGET",
    "--check TARGET [--quick]",
    "--unpack TARGET FOLDER [--number N]",
  ],
  about: `Backs up all data of an Atoll, Redis or Valkey server or cluster. TARGET is a folder, or
s3://bucket/name. After an interruption, the same command continues the upload.`,
  options: {
    keep: wholeNumber(
      "after the backup, delete all but the newest N backups of this source (default: keep all)",
    ),
    "if-older": duration(
      "for timers: save only if the data has changed, and the newest backup is at least this old",
      { bareUnit: "s" },
    ),
    "allow-unencrypted": flag(
      "without --key-file: begin backups in a bucket, or continue after an encrypted backup",
    ),
    salvage: flag(
      "in an outage: save what the remaining nodes have, even if it is old or lacks slots",
    ),
    list: flag("show the backups"),
    check: flag(
      "read the newest backup, and test that it is undamaged and opens with the given key and credentials",
    ),
    quick: flag("with --check: read only the manifest, and compare the sizes of the files"),
    unpack: flag("write a backup as plain RDB files"),
    "with-configuration": flag(
      "on a box of a site: also save its shared settings and users, with their password hashes; with --unpack: " +
        "also write them to shared.conf",
    ),
    ...commonOptions,
  },
  wordsMax: Infinity,
} satisfies CommandTable;

type BackupJob = Job<typeof backupTable.options>;

/** Returns the exit code. */
export function backup(argv: readonly string[]): Promise<number> {
  return runJob(backupTable, argv, (job) => {
    job.onlyWith("with-configuration", "dir");
    job.onlyWith("check", "quick");
    if (job.values.salvage) return saveWhatIsLeft(job);
    if (job.values.check) return check(job);
    return job.values.list ? list(job) : job.values.unpack ? unpack(job) : make(job, argv);
  });
}

function check(job: BackupJob): Promise<void> {
  const [target = ""] = job.expect(
    "--check TARGET",
    "allow-unencrypted",
    "keep",
    "if-older",
    "list",
    "unpack",
    "number",
    "with-configuration",
  );
  return checkBackup(job.tool, job.place(target), job.values.quick, job.result);
}

async function list(job: BackupJob): Promise<void> {
  const [target = ""] = job.expect(
    "--list TARGET",
    "allow-unencrypted",
    "keep",
    "if-older",
    "unpack",
    "number",
    "with-configuration",
  );
  const entries = await readCatalog(job.store(target), job.values.name);
  const backups = entries.filter(isWhole);
  const rows = backups.map(({ source, number, manifest }) => [
    source || ".",
    String(number),
    timeText(manifest),
    String(totalOf(manifest, "keys")),
    bytesText(totalOf(manifest, "storedBytes")),
    manifest.key ? "yes" : "no",
    manifest.configuration ? "yes" : "no",
  ]);
  const titles = ["name", "number", "made", "keys", "size", "encrypted"];
  if (backups.some(({ manifest }) => manifest.configuration)) titles.push("configuration");
  const lines = alignColumns([titles, ...rows.map((row) => row.slice(0, titles.length))]);
  job.manager.print(`${rows.length > 0 ? lines.join("\n") : "There is no backup."}\n`);
  for (const { source, manifest } of backups)
    if (manifest.isSalvaged)
      job.tool.say("warning", `${source || "."}: ${salvageWarning(manifest)}`);
  for (const entry of entries.filter((each) => !isFinished(each)))
    job.tool.say("warning", unfinishedText(entry));
  job.result["backups"] = backups.map(({ source, manifest }) => ({
    name: source,
    ...manifest,
    // The field itself holds password hashes, which must not reach a log.
    configuration: manifest.configuration === undefined ? undefined : true,
  }));
  const flaws = entries.flatMap(({ folder, flaw }) => (flaw ? `${folder} ${flaw}` : []));
  if (flaws.length > 0) throw new BackupFault(flaws.join("; "));
}

function unpack(job: BackupJob): Promise<void> {
  const [target = "", folder = ""] = job.expect(
    "--unpack TARGET FOLDER",
    "allow-unencrypted",
    "keep",
    "if-older",
    "dir",
  );
  const format = job.values["with-configuration"] ? savedAsFile : undefined;
  return unpackBackup(job.tool, job.place(target), job.values.number, folder, format);
}

async function saveWhatIsLeft(job: BackupJob): Promise<void> {
  const { tool, values } = job;
  const [server = "", target = ""] = job.expect(
    "HOST:PORT TARGET --salvage",
    "keep",
    "if-older",
    "number",
    "list",
    "check",
    "unpack",
  );
  const address = job.address(server);
  const place = job.place(target);
  const shards = await findSurvivors(tool, address);
  const configuration = values["with-configuration"]
    ? configurationToSave((await findLocalSite(tool, address, values.dir, shards)).overview)
    : undefined;
  warnOfOmitted(job, configuration);
  const order = { address, allowsUnencrypted: values["allow-unencrypted"], configuration };
  job.result["salvaged"] = await salvage(tool, place, shards, order);
}

function warnOfOmitted({ tool }: BackupJob, configuration: SavedConfiguration | undefined): void {
  for (const name of configuration?.omitted ?? []) {
    tool.say("warning", `The backup leaves out the line ${name}, which contains a credential.`);
  }
}

/** Returns the typed command with `--salvage`, without the options that it refuses, and without the password. */
function salvageCommand(argv: readonly string[], password: string | undefined): string {
  const isRefused = (word: string, at: number): boolean =>
    /^--(?:keep|if-older)(?:=|$)/.test(word) || /^--(?:keep|if-older)$/.test(argv[at - 1] ?? "");
  const masked = (word: string): string =>
    password && (word === password || (word.startsWith("-") && word.endsWith(password)))
      ? `${word.slice(0, -password.length)}PASSWORD`
      : word;
  const words = argv.filter((word, at) => !isRefused(word, at)).map(masked);
  return commandLine("backup", "--salvage", ...words);
}

async function make(job: BackupJob, argv: readonly string[]): Promise<void> {
  try {
    await makeRegular(job);
  } catch (error) {
    // Only programs such as a box pass --progress, and they have no use for a suggested command.
    if (!(error instanceof Outage) || job.values.progress) throw error;
    const command = salvageCommand(argv, job.values.password);
    job.tool.say(
      "warning",
      `To save what is left, which may be old or lack slots, run: ${command}`,
    );
    throw error;
  }
}

async function makeRegular(job: BackupJob): Promise<void> {
  const { tool, values } = job;
  const [server = "", target = ""] = job.expect("HOST:PORT TARGET", "number");
  const address = job.address(server);
  const place = job.place(target);
  let configuration: SavedConfiguration | undefined;
  let gap: string | undefined;
  try {
    if (values["with-configuration"])
      configuration = configurationToSave(
        (await findLocalSite(tool, address, values.dir)).overview,
      );
  } catch (error) {
    // Nobody watches a timer's run, so it saves the data first and reports the failure afterwards.
    if (!(error instanceof UnreadConfiguration) || values["if-older"] === undefined) throw error;
    gap = error.message;
  }
  warnOfOmitted(job, configuration);
  const order = {
    address,
    keep: values.keep,
    ageMsMin: values["if-older"],
    allowsUnencrypted: values["allow-unencrypted"],
    configuration,
  };
  await makeBackup(tool, place, order, job.result);
  if (gap !== undefined) throw new BackupFault(`Only the data is backed up. ${gap}`);
}

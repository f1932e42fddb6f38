/**
 * `atoll restore`: finds a backup and restores its data. With `--with-configuration`, it also restores the site's
 * shared configuration.
 */

import type { SavedConfiguration } from "../../backup/configuration.ts";
import { withBackup } from "../../backup/open.ts";
import { type BackupPart, isPlainBackup, openBackup } from "../../backup/plain-files.ts";
import { restoreParts, unchanged } from "../../backup/restore.ts";
import { findShards } from "../../backup/shards.ts";
import { BackupFault } from "../../backup/store.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { type CommandTable, flag, repeated } from "../../base/tools/option-rows.ts";
import { commonOptions, type Job, runJob } from "./job.ts";
import {
  type ConfigurationRestore,
  checkLogin,
  findLocalSite,
  prepareConfiguration,
} from "./site-configuration.ts";

export const restoreTable = {
  name: "restore",
  usage: ["HOST:PORT SOURCE [--number N] [--keys PATTERN] [--yes]"],
  about: `Replaces all keys and functions of a server or a cluster. It checks everything first, and asks.
SOURCE is a target of atoll backup or a folder in it, an RDB file, or a folder of atoll cluster backup.`,
  options: {
    keys: repeated(
      "PATTERN",
      "restore only the keys that match, as in KEYS; all other keys and the functions stay unchanged",
    ),
    yes: flag("do not ask for confirmation"),
    "allow-incomplete": flag(
      "restore even if most keys have expired, rules of time series stop, or settings are left out",
    ),
    force: flag(
      "restore even if memory is tight or the server refuses the functions, but not if the data cannot fit",
    ),
    "with-configuration": flag(
      "on a box of a site: also replace its shared settings and users with those in the backup",
    ),
    "with-targets": flag(
      "also restore the settings for backups and the uplink; use it only if the saved site is gone",
    ),
    ...commonOptions,
  },
  wordsMax: Infinity,
} satisfies CommandTable;

/** Returns the exit code. */
export function restore(argv: readonly string[]): Promise<number> {
  return runJob(restoreTable, argv, run);
}

async function run(job: Job<typeof restoreTable.options>): Promise<void> {
  const { tool, values } = job;
  const [server = "", source = ""] = job.expect("HOST:PORT SOURCE");
  job.onlyWith("with-configuration", "with-targets", "dir");
  if (values["with-configuration"]) job.expect("HOST:PORT SOURCE --with-configuration", "keys");
  const pattern = patternOf(values.keys);
  const address = job.address(server);
  let preparation: ConfigurationRestore | undefined;
  const prepare = async (saved: SavedConfiguration): Promise<void> => {
    const site = await findLocalSite(tool, address, values.dir);
    await checkLogin(site);
    preparation = await prepareConfiguration(tool, site, saved, values["with-targets"]);
  };
  const isPlain = isPlainBackup(toByteText(source));
  const use = async (parts: BackupPart[], sameOptions?: string): Promise<void> => {
    job.result["stoppedRules"] = await restoreParts(tool, address, parts, {
      source,
      sameOptions,
      pattern,
      preparation,
      isWary: true,
      guardsMissingSlots: !isPlain,
      isConfirmed: values.yes,
      allowsIncomplete: values["allow-incomplete"],
      isForced: values.force,
    });
    job.result["leftOut"] = await preparation?.finish();
  };
  try {
    if (isPlain) {
      job.expect("HOST:PORT FILES", "number", "name", "key-file", "with-configuration");
      return await use(openBackup(toByteText(source)));
    }
    // A wrong address or password must show before a long download.
    await findShards(tool, address);
    const useConfiguration = values["with-configuration"] ? prepare : undefined;
    await withBackup(tool, job.place(source), values.number, use, useConfiguration);
  } catch (error) {
    throw unchanged(error);
  }
}

function patternOf([pattern, second]: readonly string[]): string | undefined {
  if (pattern === "") throw new BackupFault("--keys needs a value");
  if (second !== undefined) throw new BackupFault("--keys may be given only once");
  return pattern && toByteText(pattern);
}

/** `atoll restore`: finds the backup, and passes it to the restore of `atoll cluster`. */

import { withBackup } from "../../backup/open.ts";
import { type BackupPart, isPlainBackup, openBackup } from "../../backup/plain-files.ts";
import { restoreParts, unchanged } from "../../backup/restore.ts";
import { findShards } from "../../backup/shards.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { commonHelp, runJob } from "./job.ts";

const HELP = `usage: atoll restore HOST:PORT SOURCE [--number N] [--keys PATTERN] [--yes]

Replaces all keys and functions of a server or a cluster. It checks everything first, and asks.
SOURCE is a target of atoll backup or a folder in it, an RDB file, or a folder of atoll cluster backup.

  --number N               which backup (default: the newest)
  --keys PATTERN           only the keys that match, as in KEYS; all others and the functions stay
  --yes                    do not ask
  --force                  also if the data seems not to fit, or the functions are refused
${commonHelp}`;

/** Returns the exit code. */
export function restore(argv: readonly string[]): Promise<number> {
  return runJob("restore", argv, HELP, async (job) => {
    const [server = "", source = ""] = job.expect("HOST:PORT SOURCE");
    const { tool } = job;
    const pattern = job.has("keys") ? toByteText(job.text("keys")!) : undefined;
    const address = job.address(server);
    const use = async (parts: BackupPart[], sameOptions?: string): Promise<void> => {
      job.result["stoppedRules"] = await restoreParts(tool, address, parts, {
        source,
        sameOptions,
        pattern,
        isWary: true,
        isConfirmed: job.has("yes"),
        isForced: job.has("force"),
      });
    };
    try {
      if (isPlainBackup(toByteText(source))) {
        job.expect("HOST:PORT FILES", "number", "name", "key-file");
        return await use(openBackup(toByteText(source)));
      }
      // A wrong address or password must show before a long download.
      await findShards(tool, address);
      await withBackup(tool, job.place(source), job.count("number"), use);
    } catch (error) {
      throw unchanged(error);
    }
  });
}

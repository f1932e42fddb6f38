/**
 * Chooses whether snapshots use the formats of Redis or Valkey (the "family"), and logs warnings about values that the
 * reading server may not support. Used when saving files and when synchronizing replicas.
 */
import { Family } from "../../../assembly/abi.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { NodeModules } from "../modules.ts";

export const families = { redis: Family.Redis, valkey: Family.Valkey } as const;

/** Returns whether saved files and DUMP payloads use the formats of Redis or Valkey (`file-family`). */
export function fileFamily(configuration: Configuration): Family {
  return families[configuration.get("file-family")];
}

/**
 * Returns true if the RDB file needs Valkey's own signature, which only hashes with expiring fields require. Without
 * such hashes, all versions of Redis and Valkey can read the file.
 */
export function needsValkeySignature({ engine }: NodeModules, family: Family): boolean {
  return family === Family.Valkey && engine.snapshot.holdsExpiringFields;
}

/** After a snapshot in Valkey's format, warns if stream state that Valkey does not support was left out. */
export function warnOfOmissions({ engine, log }: NodeModules): void {
  const { streams } = engine.snapshot.laterValues;
  if (streams === 0) return;
  log.warning(
    "The snapshot is for Valkey, which has neither idempotent XADD nor XNACK. " +
      `Number of streams that are written without this state: ${streams}. Their entries are complete.`,
  );
}

/**
 * After a snapshot in Redis's format for a replica of unknown version, warns if it contains types that older Redis
 * versions cannot load.
 */
export function warnOfLaterTypes({ engine, log }: NodeModules, reader: string): void {
  const { hashes, streams } = engine.snapshot.laterValues;
  const needs = [
    ...(hashes > 0 ? [`hashes with expiring fields (${hashes}), which need Redis 7.4`] : []),
    ...(streams > 0
      ? [`streams with the state of IDMP or XNACK (${streams}), which need Redis 8.8`]
      : []),
  ];
  if (needs.length === 0) return;
  log.warning(
    `Replica ${reader} did not announce its version. ` +
      `Its snapshot contains ${needs.join(", and ")}: an older Redis cannot ` +
      "load it. If this is a tool that fetches a file for Valkey 9, set 'file-family valkey'.",
  );
}

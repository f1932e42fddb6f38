/** Which family of servers a snapshot is written for, and what the log says about values that its reader may lack. */
import { Family } from "../../../assembly/abi.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { NodeModules } from "../modules.ts";

export const families = { redis: Family.Redis, valkey: Family.Valkey } as const;

/** Returns the family of files and DUMP payloads. */
export function fileFamily(configuration: Configuration): Family {
  return families[configuration.get("file-family")];
}

/** Only expiring fields need Valkey's own signature. Without them, all versions of both families can read the file. */
export function needsValkeySignature({ engine }: NodeModules, family: Family): boolean {
  return family === Family.Valkey && engine.snapshot.holdsExpiringFields;
}

/** Called after a snapshot for Valkey. */
export function warnOfOmissions({ engine, log }: NodeModules): void {
  const { streams } = engine.snapshot.laterValues;
  if (streams === 0) return;
  log.warning(
    "The snapshot is for Valkey, which has neither idempotent XADD nor XNACK. " +
      `Streams that are written without this state: ${streams}. Their entries are complete.`,
  );
}

/** Called after a snapshot in the formats of Redis, for a reader that has not told its version. */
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
    `Replica ${reader} does not tell its version. Its snapshot has ${needs.join(", and ")}: an older Redis cannot ` +
      "load it. If this is a tool that fetches a file for Valkey 9, set 'file-family valkey'.",
  );
}

/** `hide-user-data-from-log` for the reports about an RDB file. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { type Logger, redacted } from "../../base/log.ts";

/** Returns the record without the name of its key, if the log must not show that. */
export function forLog<Record extends { readonly key: Uint8Array }>(
  log: Logger,
  record: Record,
): Record {
  return log.hidesUserData && record.key.length > 0 ? { ...record, key: latin1(redacted) } : record;
}

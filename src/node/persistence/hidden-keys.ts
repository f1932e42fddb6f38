/** Redacts key names in the RDB loader's log messages when `hide-user-data-from-log` is set. */
import { latin1 } from "../../base/bytes/bytes.ts";
import { type Logger, redacted } from "../../base/log.ts";

/** Returns the record, with its key name redacted if the log must not show user data. */
export function forLog<Record extends { readonly key: Uint8Array }>(
  log: Logger,
  record: Record,
): Record {
  return log.hidesUserData && record.key.length > 0 ? { ...record, key: latin1(redacted) } : record;
}

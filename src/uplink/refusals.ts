/**
 * Classifies the error replies that an uplink gets for a key. An error may quote the name of a key or a user, so each
 * pattern matches only the fixed words with which the server begins it.
 */
import { type Cause, cause } from "../health/cause.ts";

/** Inside a script, Redis 7.0 uses the last form, and later releases the second. */
const denial = /^(?:NOPERM |ERR ACL failure in script|ERR The user executing the script can't )/;
const wrongType = /^(?:ERR )?(?:WRONGTYPE |TSDB: the key is not a TSDB key)/;
const absence =
  /^(?:ERR )?(?:WRONGTYPE |no such key|TSDB: the key (?:does not exist|is not a TSDB key))/;

export function centreRefusal(key: string, error: string): Cause {
  const facts = { subject: key, error: withoutScriptPlace(error) };
  if (error.startsWith("OOM ")) return cause("centre-full", facts);
  if (wrongType.test(error)) return cause("wrong-type", facts);
  return cause(denial.test(error) ? "centre-denies" : "centre-refuses", facts);
}

export function siteRefusal(key: string, error: string): Cause {
  const facts = { subject: key, error: withoutScriptPlace(error) };
  return cause(denial.test(error) ? "key-denied" : "key-unreadable", facts);
}

/** Whether the error says that the key no longer exists with its type. */
export function meansGone(error: string): boolean {
  return absence.test(error);
}

/** Removes the script digest and line number from the end of a Lua error, because they mean nothing to the user. */
export function withoutScriptPlace(error: string): string {
  return error.replace(/\.? script: \w+, on @\S*$/, "").replace(/\.$/, "");
}

/**
 * Validates and interprets the backup and uplink settings of the shared configuration. The boxes apply these settings
 * themselves, and never pass them to a node.
 */

import { fromByteText } from "../../base/bytes/bytes.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import { prefixProblem } from "../../config/site-prefixes.ts";
import {
  backupSettings,
  lacksKeyChoice,
  pathProblem,
  switchProblem,
} from "../../keeper/backup-plan.ts";
import {
  centreProblem,
  databaseProblem,
  groupsProblem,
  lengthProblem,
  patternsProblem,
  rateProblem,
  retentionProblem,
  timeProblem,
  userProblem,
} from "../../uplink/settings.ts";

type Settings = ReadonlyMap<string, string>;
type Check = (text: string) => string | undefined;

const KEYS = "uplink-keys";
const OUTBOX_KEYS = "uplink-outbox-keys";
const OUTBOX_DETAILS = ["uplink-outbox-groups", "uplink-outbox-trust-centre"];

/**
 * Validates a list of patterns. They are separated by spaces, because the shared configuration stores a single value
 * per setting.
 */
function keysProblem(text: string): string | undefined {
  return /[\p{Cc}\ufffd]/u.test(text)
    ? "needs printable UTF-8. Write ? for any other byte"
    : patternsProblem(text.split(" "));
}

/**
 * Validates a yes/no setting. `uplinkWords` turns a setting that uses this validator into a command-line flag without a
 * value.
 */
type UplinkOption = readonly [name: string, option: string, check: Check];

/** The settings that become options of `atoll uplink`. */
export const uplinkOptions: readonly UplinkOption[] = [
  /** The patterns of the streams and time series to send, all on one line and separated by spaces. */
  [KEYS, "keys", keysProblem],
  /** The prefix that the site's keys get at the centre, such as `plant7:`. */
  ["uplink-prefix", "prefix", prefixProblem],
  /** The ACL user as which the uplink logs in to the centre. */
  ["uplink-user", "centre-user", userProblem],
  /** The absolute path of the file with the password for the centre. */
  ["uplink-password-file", "centre-password-file", pathProblem],
  /** The absolute path of the certificate of the centre's authority, in place of the system's authorities. */
  ["uplink-cacert-file", "centre-cacert", pathProblem],
  /** The absolute path of the certificate that the site presents to the centre. */
  ["uplink-cert-file", "centre-cert", pathProblem],
  /** The absolute path of the private key for `uplink-cert-file`. */
  ["uplink-key-file", "centre-key", pathProblem],
  /** The maximum number of bytes that the uplink sends per second, such as `20kb`. */
  ["uplink-rate", "rate", rateProblem],
  /** How often the uplink sends new data. */
  ["uplink-interval", "interval", timeProblem],
  /** The database of the site from which the uplink reads. */
  ["uplink-db", "db", databaseProblem],
  /** The number of entries of each stream that the centre keeps, instead of all. */
  ["uplink-maxlen", "centre-maxlen", lengthProblem],
  /** How long the centre keeps samples, such as `48h` or `365d`. */
  ["uplink-retention", "centre-retention", retentionProblem],
  /**
   * With `yes`, deletes stream entries at the site once they are sent and all consumer groups have acknowledged them.
   */
  ["uplink-outbox", "outbox", switchProblem],
  /** Replaces `uplink-outbox`, and turns the outbox on only for the streams with these patterns, all on one line. */
  ["uplink-outbox-keys", "outbox-keys", keysProblem],
  /** The number of consumer groups that a stream must have before `uplink-outbox` deletes from it. */
  ["uplink-outbox-groups", "outbox-groups", groupsProblem],
  /**
   * With `yes`, the outbox deletes entries as soon as the centre accepts them, although a crash or an eviction there
   * can then lose them.
   */
  ["uplink-outbox-trust-centre", "outbox-trust-centre", switchProblem],
  /** With `yes`, also reports the site's health, its release and the age of its last backup to the centre. */
  ["uplink-send-health", "send-health", switchProblem],
];

const checks: ReadonlyMap<string, Check> = new Map([
  ...backupSettings,
  /** Turns the uplink on, and names any node of the centre as a `rediss://` URL, or `redis://` without TLS. */
  ["uplink-target", centreProblem],
  ...uplinkOptions.map(([name, , check]) => [name, check] as const),
]);

export const boxSettingNames: readonly string[] = [...checks.keys()];

/**
 * Returns true for any setting that begins with `backup-` or `uplink-`, even if it is misspelled or comes from a later
 * release.
 */
export function isForBoxes(name = ""): boolean {
  return /^(?:backup|uplink)-/i.test(name);
}

/**
 * Returns what is wrong with one backup or uplink setting. `name` must be in lower case. The message never quotes the
 * value, which could be a misplaced password.
 */
export function boxLineProblem(name: string, values: readonly string[]): string | undefined {
  const check = checks.get(name);
  const shown = name.replace(/[^\w-].*/s, "...");
  if (check === undefined)
    return `there is no setting ${shown}.${didYouMean(shown, boxSettingNames)}`;
  const isCounted = values.length === 1 || check === keysProblem;
  const problem = isCounted ? check(fromByteText(values.join(" "))) : "takes one value";
  return problem && `${name} ${problem}`;
}

/**
 * Combines backup and uplink lines that have already been validated individually. Returns the settings, or an error
 * text if they are inconsistent.
 */
export function boxSettingsOf(rows: readonly (readonly string[])[]): Settings | string {
  const pairs = rows.map(([name = "", ...rest]) => [name.toLowerCase(), rest.join(" ")] as const);
  const settings = new Map(pairs);
  const count = (pattern: RegExp): number =>
    [...settings.keys()].filter((name) => pattern.test(name)).length;
  // The settings that protect a backup may come before the target, because the first backup is made at once.
  const others = count(/^backup-(?!(?:configuration|key-file|allow-unencrypted)$)/);
  if (others > 0 && !settings.has("backup-target"))
    return "the settings for backups need backup-target";
  if (count(/^uplink-/) > 0 && count(/^uplink-(?:target|keys|prefix)$/) < 3)
    return (
      "an uplink needs uplink-target, uplink-keys and uplink-prefix. To add them together, save the output of " +
      "atoll config show, add the lines, and give that file to atoll config apply. " +
      "To remove them, unset them together"
    );
  for (const list of [KEYS, OUTBOX_KEYS]) {
    if (pairs.filter(([name]) => name === list).length > 1)
      return `${list} needs all its patterns on one line`;
  }
  if (count(/^uplink-(?:cert|key)-file$/) === 1)
    return "uplink-cert-file and uplink-key-file must be set together";
  if (count(/^uplink-(?:ca)?cert-file$/) > 0 && settings.get("uplink-target")?.startsWith("redis:"))
    return "certificates need an uplink-target that begins with rediss://";
  if (settings.has(OUTBOX_KEYS)) return withOutboxKeys(settings);
  const detail = OUTBOX_DETAILS.find((name) => settings.has(name));
  if (detail !== undefined && settings.get("uplink-outbox") !== "yes")
    return `${detail} needs uplink-outbox yes or uplink-outbox-keys. Unset them together`;
  return settings;
}

/** Lets `uplink-outbox-keys` replace `uplink-outbox`, and states the default of `uplink-outbox-groups`. */
function withOutboxKeys(settings: Map<string, string>): Settings | string {
  const names = [...settings.keys()];
  // The patterns may narrow an earlier `uplink-outbox yes`. A later one asks for all streams, and must not be ignored.
  if (
    settings.get("uplink-outbox") === "no" ||
    names.indexOf("uplink-outbox") > names.indexOf(OUTBOX_KEYS)
  )
    return (
      "uplink-outbox-keys replaces uplink-outbox, so they cannot be combined. To protect all streams, set " +
      "uplink-outbox-keys to '*'. " +
      `To turn the outbox off, run atoll config unset ${OUTBOX_KEYS} ${OUTBOX_DETAILS.join(" ")}`
    );
  settings.delete("uplink-outbox");
  return settings.set("uplink-outbox-groups", settings.get("uplink-outbox-groups") ?? "1");
}

/** Returns the refusal of a change that begins unencrypted backups which nobody has chosen. Existing ones continue. */
export function keyChoiceProblem(before: Settings, after: Settings): string | undefined {
  if (!lacksKeyChoice((name) => after.get(name))) return undefined;
  const isSameTarget = before.get("backup-target") === after.get("backup-target");
  if (isSameTarget && lacksKeyChoice((name) => before.get(name))) return undefined;
  return (
    "without a key, anyone with access to the backup target can read the site's data and password hashes. " +
    "Save the output of atoll secret in a file on each box, and set backup-key-file to its path. " +
    "To do without encryption, first set backup-allow-unencrypted yes"
  );
}

/**
 * Returns the arguments for `atoll uplink` that come after the site's address: the centre's address and the options.
 * Empty if no uplink is configured.
 */
export function uplinkWords(settings: Settings): string[] {
  const target = settings.get("uplink-target");
  if (target === undefined) return [];
  const options = uplinkOptions.flatMap(([name, option, check]) => {
    const value = settings.get(name);
    if (value === undefined) return [];
    if (check === switchProblem) return value === "yes" ? [`--${option}`] : [];
    return (check === keysProblem ? value.split(" ") : [value]).map(
      (each) => `--${option}=${each}`,
    );
  });
  return [target, ...options].map(fromByteText);
}

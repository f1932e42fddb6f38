/**
 * Validates the `backup-*` settings of the shared configuration, and turns them into a backup plan. Only the boxes use
 * these settings. They never reach the nodes, so clients can neither read nor change them.
 */

import { dayMs, parseDuration } from "../base/text/duration.ts";
import { containsSecret } from "../base/text/secret-text.ts";
import type { Site } from "./site.ts";

export interface BackupPlan {
  /**
   * A hash of the backup target and the key file's path. Plans with the same ID refer to the same series of backups.
   */
  readonly id: string;
  readonly intervalMs: number;
  readonly target: string;
  readonly hasConfiguration: boolean;
  /** True if the backups have no key, and nobody has chosen that. Only an earlier release accepted such settings. */
  readonly lacksKeyChoice: boolean;
  /**
   * Options for `atoll backup`. `accessWords` are needed for any access to the target, and `words` only for creating a
   * backup.
   */
  readonly accessWords: readonly string[];
  readonly words: readonly string[];
}

/** The default of `backup-keep`. */
export const backupsKept = 30;
const usualInterval = "1d";

export const BACKS_UP_CONFIGURATION = "backup-configuration";
/** A new backup target needs one of these settings. */
export const keyChoiceNames: readonly string[] = ["backup-key-file", "backup-allow-unencrypted"];

/** Returns true if there is a backup target, but neither a key nor the choice to do without one. */
export function lacksKeyChoice(settingOf: (name: string) => string | undefined): boolean {
  return (
    settingOf("backup-target") !== undefined &&
    settingOf("backup-key-file") === undefined &&
    settingOf("backup-allow-unencrypted") !== "yes"
  );
}

export function switchProblem(text: string): string | undefined {
  return /^(?:yes|no)$/.test(text) ? undefined : "needs yes or no";
}

/** Parses `backup-interval`. Boxes of release 0.5.0 read the same shared setting, and accept only these forms. */
export function durationMs(text: string): number | undefined {
  return /^[1-9]\d{0,6}[smhd]?$/.test(text) ? parseDuration(text, "s") : undefined;
}

export function countOf(text: string): number | undefined {
  return /^0*[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
}

/**
 * Returns what is wrong with a backup target, as a phrase to print after the setting's name. It does not quote the
 * value, which may contain an access key.
 */
export function targetProblem(text: string): string | undefined {
  if (text === "" || /\p{Cc}/u.test(text)) return "is empty, or has a control character";
  if (!/^(?:s3:|\w+:\/)/i.test(text)) return undefined;
  const isValid = /^s3:\/\/\w[\w.-]+(?:\/[^?@]*)?$/.test(text) && !/\/\.\.?(?:\/|$)/.test(text);
  return isValid
    ? undefined
    : "must be a folder or s3://bucket/name. " +
        "Put access keys and the endpoint in AWS_* variables, or in a credentials file";
}

export function pathProblem(text: string): string | undefined {
  return /^\/\P{Cc}+$/u.test(text) && !containsSecret(text)
    ? undefined
    : "needs a path that begins with /";
}

/**
 * The validator of each backup setting. It returns what is wrong with a value, as a phrase to print after the setting's
 * name.
 */
export const backupSettings: ReadonlyMap<string, (text: string) => string | undefined> = new Map([
  /**
   * Turns automatic backups on, and names their destination: `s3://bucket/name`, or the absolute path of a folder that
   * all boxes share.
   */
  [
    "backup-target",
    (text) => targetProblem(text) ?? (text.startsWith("s3:") ? undefined : pathProblem(text)),
  ],
  /** The time between two backups, such as `30m` or `6h`. */
  [
    "backup-interval",
    (text) => (durationMs(text) ? undefined : "needs a time such as 30m, 6h or 1d"),
  ],
  /** The number of backups that are kept in the target. */
  ["backup-keep", (text) => (countOf(text) ? undefined : "needs a whole number of at least 1")],
  /**
   * Whether backups include the shared settings and users, with their password hashes; a site that is older than this
   * directive defaults to `no`.
   */
  [BACKS_UP_CONFIGURATION, switchProblem],
  /** The absolute path of the file with the key that encrypts the backups. */
  ["backup-key-file", pathProblem],
  /** With `yes`, allows backups without `backup-key-file`, which anyone with access to the target can read. */
  ["backup-allow-unencrypted", switchProblem],
  /** The absolute path of the file with the credentials for S3. */
  ["backup-credentials-file", pathProblem],
]);

/** Returns the default backup settings, which apply unless the shared configuration overrides them. */
export function backupDefaults(site: Site): [name: string, value: string][] {
  return [
    ["backup-interval", usualInterval],
    ["backup-keep", String(backupsKept)],
    [BACKS_UP_CONFIGURATION, site.backsUpConfiguration ? "yes" : "no"],
  ];
}

/** Builds the backup plan from the settings. Returns undefined if `backup-target` is not set. */
export function backupPlanOf(
  settingOf: (name: string) => string | undefined,
  digest: (text: string) => string,
): BackupPlan | undefined {
  const target = settingOf("backup-target");
  if (target === undefined) return undefined;
  const intervalMs = durationMs(settingOf("backup-interval") ?? "") ?? dayMs;
  const accessWords = ["key-file", "credentials-file"].flatMap((name) => {
    const path = settingOf(`backup-${name}`);
    return path === undefined ? [] : [`--${name}`, path];
  });
  const words = [
    "--keep",
    settingOf("backup-keep") ?? String(backupsKept),
    "--if-older",
    settingOf("backup-interval") ?? usualInterval,
    // The choice was made when the target was set.
    ...(settingOf("backup-key-file") === undefined ? ["--allow-unencrypted"] : []),
  ];
  const id = digest(`${target}\n${settingOf("backup-key-file")}`);
  const hasConfiguration = settingOf(BACKS_UP_CONFIGURATION) === "yes";
  return {
    id,
    intervalMs,
    target,
    hasConfiguration,
    lacksKeyChoice: lacksKeyChoice(settingOf),
    accessWords,
    words,
  };
}

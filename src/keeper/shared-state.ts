/**
 * The types in which a box stores and reports the site's shared configuration (`SharedConfig`). `shared-config.ts` has
 * the protocol for changing it.
 */

/**
 * A version of the shared configuration. No two configurations have the same version. The numbers need not be
 * consecutive.
 */
export interface ConfigVersion {
  readonly number: number;
  readonly runId: string;
}

export interface SharedConfig {
  /** The box's Paxos promise: it will not help to confirm any version lower than this. */
  readonly promised: ConfigVersion;
  readonly version: ConfigVersion;
  readonly text: string;
  readonly editIds: readonly string[];
}

export interface SharedReport extends Pick<SharedConfig, "promised" | "version"> {
  /**
   * The configuration itself. It is included only in an answer to a box that has an older version, and in the first
   * call of the box that has written it.
   */
  readonly content?: Pick<SharedConfig, "text" | "editIds"> | undefined;
  /** True if the box could not write its promise or configuration to disk, so it does not count towards a majority. */
  readonly isUnsaved?: boolean | undefined;
  /** The users defined in the box's local files. Undefined if there are too many to report. */
  readonly ownUsers?: readonly string[] | undefined;
  /** The directives that the box's local settings override at present. */
  readonly ownDirectives?: readonly string[] | undefined;
  readonly isProposing?: boolean | undefined;
  /**
   * The box's place in the queue for changing the configuration: the promised version number at the time when its
   * change began to wait. The box with the lowest ticket goes first.
   */
  readonly ticket?: number | undefined;
}

const noVersion: ConfigVersion = { number: 0, runId: "" };
export const noConfig: SharedConfig = {
  promised: noVersion,
  version: noVersion,
  text: "",
  editIds: [],
};

export function compareVersions(left: ConfigVersion, right: ConfigVersion): number {
  return (
    left.number - right.number ||
    Number(left.runId > right.runId) - Number(left.runId < right.runId)
  );
}

export function versionName({ number, runId }: ConfigVersion): string {
  return number === 0 ? "0" : `${number}.${runId.slice(0, 8)}`;
}

export function isNewerConfig(one: SharedReport, other: SharedReport): boolean {
  return (
    compareVersions(one.promised, other.promised) > 0 ||
    compareVersions(one.version, other.version) > 0
  );
}

/**
 * Returns `own` updated with any higher promise or newer configuration in another box's report. Returns the same object
 * if there is nothing new.
 */
export function learned(
  own: SharedConfig,
  { promised, version, content }: SharedReport,
): SharedConfig {
  const known = compareVersions(promised, own.promised) > 0 ? { ...own, promised } : own;
  return content && compareVersions(version, own.version) > 0
    ? { ...known, ...content, version }
    : known;
}

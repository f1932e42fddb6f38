/**
 * The types in which a box stores and reports the site's shared configuration (`SharedText`). `shared-text.ts` has the
 * protocol for changing it.
 */

/**
 * A version of the shared configuration. No two configurations have the same version. The numbers need not be
 * consecutive.
 */
export interface TextVersion {
  readonly number: number;
  readonly runId: string;
}

export interface SharedText {
  /** The box's Paxos promise: it will not help to confirm any version lower than this. */
  readonly promised: TextVersion;
  readonly version: TextVersion;
  readonly text: string;
  readonly editIds: readonly string[];
}

export interface SharedReport extends Pick<SharedText, "promised" | "version"> {
  /** The configuration itself. It is included only in an answer to a box that has an older version. */
  readonly content?: Pick<SharedText, "text" | "editIds"> | undefined;
  /** True if the box could not write its promise or configuration to disk, so it does not count towards a majority. */
  readonly isUnsaved?: boolean | undefined;
  /** The users defined in the box's local files. Undefined if there are too many to report. */
  readonly ownUsers?: readonly string[] | undefined;
  /** The directives that the box's local settings override at present. Releases before 0.5.0 do not send them. */
  readonly ownDirectives?: readonly string[] | undefined;
  readonly isProposing?: boolean | undefined;
  /**
   * The box's place in the queue for changing the configuration: the promised version number at the time when its
   * change began to wait. The box with the lowest ticket goes first.
   */
  readonly ticket?: number | undefined;
}

const noVersion: TextVersion = { number: 0, runId: "" };
export const noText: SharedText = {
  promised: noVersion,
  version: noVersion,
  text: "",
  editIds: [],
};

export function compareVersions(left: TextVersion, right: TextVersion): number {
  return (
    left.number - right.number ||
    Number(left.runId > right.runId) - Number(left.runId < right.runId)
  );
}

export function versionName({ number, runId }: TextVersion): string {
  return number === 0 ? "0" : `${number}.${runId.slice(0, 8)}`;
}

export function isNewerText(one: SharedReport, other: SharedReport): boolean {
  return (
    compareVersions(one.promised, other.promised) > 0 ||
    compareVersions(one.version, other.version) > 0
  );
}

/**
 * Returns `own` updated with any higher promise or newer configuration in another box's report. Returns the same object
 * if there is nothing new.
 */
export function learned(own: SharedText, { promised, version, content }: SharedReport): SharedText {
  const known = compareVersions(promised, own.promised) > 0 ? { ...own, promised } : own;
  return content && compareVersions(version, own.version) > 0
    ? { ...known, ...content, version }
    : known;
}

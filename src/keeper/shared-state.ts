/** What a box stores and reports of the site's text. `shared-text.ts` has the rules for changing it. */

/** No two texts have the same. Numbers may be left out. */
export interface TextVersion {
  readonly number: number;
  readonly runId: string;
}

export interface SharedText {
  /** The box helps to confirm no earlier version. */
  readonly promised: TextVersion;
  readonly version: TextVersion;
  readonly text: string;
  readonly editIds: readonly string[];
}

export interface SharedReport extends Pick<SharedText, "promised" | "version"> {
  /** Only in the answer to a box that is behind. */
  readonly content?: Pick<SharedText, "text" | "editIds"> | undefined;
  /** Its disk has refused them, so it does not count for a majority. */
  readonly isUnsaved?: boolean | undefined;
  /** The users that its own files define. Undefined if there are too many. */
  readonly ownUsers?: readonly string[] | undefined;
  readonly isProposing?: boolean | undefined;
  /** It has had a change waiting since this number was promised. The lowest goes first. */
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

/** Returns `own` itself if the report has no news. */
export function learned(own: SharedText, { promised, version, content }: SharedReport): SharedText {
  const known = compareVersions(promised, own.promised) > 0 ? { ...own, promised } : own;
  return content && compareVersions(version, own.version) > 0
    ? { ...known, ...content, version }
    : known;
}

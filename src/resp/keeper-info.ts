/**
 * Formats and parses the INFO fields that report the keeper's status and the site's health. A node writes them, and the
 * dashboard and the tools read them.
 */
import { durationText } from "../base/text/duration.ts";
import { infoText } from "./info-fields.ts";

/** What a box can tell its nodes with CLUSTER KEEPER. `idle`: there is no step to take, but the site is not healthy. */
export const toldStates = ["forming", "working", "waiting", "paused", "healthy", "idle"] as const;
/** `absent`: the box has not told its node anything lately. */
export const keeperStates = [...toldStates, "absent"] as const;
export type KeeperState = (typeof keeperStates)[number];

/** The verdict on a site, from the best to the worst. `src/keeper/health.ts` computes it; all others only show it. */
export const healthLevels = ["healthy", "at-risk", "down"] as const;

export interface Health {
  readonly level: (typeof healthLevels)[number];
  /** One line without a full stop. Empty if the site is healthy. For "down" it has the command, if one helps. */
  readonly reason: string;
}

/** `failing`: the last try has failed, but the last backup is not overdue yet. */
export const backupStates = ["ok", "failing", "overdue"] as const;

export interface BackupStanding {
  readonly state: (typeof backupStates)[number];
  /** Of the last good backup. Undefined if no backup is known. */
  readonly ageSeconds: number | undefined;
  readonly number: number | undefined;
  /** What runs, and why the last try has failed. */
  readonly note: string;
}

export function backupText({ ageSeconds, number, note }: BackupStanding): string {
  const last =
    ageSeconds === undefined
      ? "no backup is known"
      : `number ${number} holds the data as of ${durationText(ageSeconds)} ago`;
  return note === "" ? last : `${last}; ${note}`;
}

/** `textOf` returns the value of `state`, `age_seconds`, `number` or `note`. */
export function readBackup(
  textOf: (word: string) => string | undefined,
): BackupStanding | undefined {
  const state = backupStates.find((each) => each === textOf("state"));
  const [ageSeconds, number] = ["age_seconds", "number"].map((word) =>
    /^\d+$/.test(textOf(word) ?? "") ? Number(textOf(word)) : undefined,
  );
  return state && { state, ageSeconds, number, note: textOf("note") ?? "" };
}

export interface KeeperInfo {
  readonly state: KeeperState;
  /** The next step, or what is awaited. */
  readonly next: string;
  /** True if this node has `cluster-keeper-paused yes`. */
  readonly isPausedHere: boolean;
  /** Missing on a node of release 0.1.0. */
  readonly health?: Health;
  readonly backup?: BackupStanding;
  /** The boxes vote, each through one node, and not the primaries. */
  readonly doBoxesVote?: true;
}

export function takesSteps(state: KeeperState): boolean {
  return state !== "paused" && state !== "absent";
}

/** Some libraries fail at a second colon in a line of INFO, or take `=` for a list of pairs. */
export function escapeSeparators(text: string): string {
  return text.replace(/[%:=]/g, encodeURIComponent);
}

export function unescaped(text = ""): string {
  return text.replace(/%(?:25|3A|3D)/g, decodeURIComponent);
}

/** Returns undefined for a node that belongs to no site, and for a state of a later release. */
export function readKeeperInfo(info: string): KeeperInfo | undefined {
  const text = infoText(info, "cluster_keeper_state");
  const state = keeperStates.find((each) => each === text);
  if (state === undefined) return undefined;
  const level = healthLevels.find((each) => each === infoText(info, "cluster_site_health"));
  const backup = readBackup((word) => unescaped(infoText(info, `cluster_site_backup_${word}`)));
  return {
    state,
    ...(backup && { backup }),
    next: unescaped(infoText(info, "cluster_keeper_next")),
    isPausedHere: infoText(info, "cluster_keeper_paused") === "1",
    ...(level && { health: { level, reason: unescaped(infoText(info, "cluster_site_reason")) } }),
    ...(infoText(info, "cluster_site_boxes_vote") === "1" && { doBoxesVote: true }),
  };
}

/**
 * Formats and parses the INFO fields that report the keeper's status and the site's health. A node writes them, and the
 * dashboard and the tools read them.
 */
import {
  type BackupStatus,
  backupStates,
  type Health,
  healthLevels,
  type KeeperState,
  keeperStates,
} from "../health/site.ts";
import { decodeCauses, withCauses } from "../health/wire.ts";
import { infoText } from "./info-fields.ts";

/** `textOf` returns the value of `state`, `age_seconds`, `number`, `note` or `failure`. */
export function readBackup(textOf: (word: string) => string | undefined): BackupStatus | undefined {
  const state = backupStates.find((each) => each === textOf("state"));
  const [ageSeconds, number] = ["age_seconds", "number"].map((word) =>
    /^\d+$/.test(textOf(word) ?? "") ? Number(textOf(word)) : undefined,
  );
  const note = textOf("note") ?? "";
  const failure = textOf("failure");
  return state && { state, ageSeconds, number, note, ...(failure && { failure }) };
}

/** `wordOf` returns the encoded value of `causes` or `notes`. */
export function readHealth(
  level: Health["level"],
  reason: string,
  wordOf: (name: string) => string | undefined,
): Health {
  return withCauses({
    level,
    reason,
    causes: decodeCauses(wordOf("causes")),
    notes: decodeCauses(wordOf("notes")),
  });
}

export interface KeeperInfo {
  readonly state: KeeperState;
  /** The next step, or what is awaited. */
  readonly next: string;
  /** True if this node has `cluster-keeper-paused yes`. */
  readonly isPausedHere: boolean;
  /** Missing if a later release reports a verdict that is unknown here. */
  readonly health?: Health;
  readonly backup?: BackupStatus;
  /** The boxes vote, each through one node, and not the primaries. */
  readonly doBoxesVote?: true;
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
  const reason = unescaped(infoText(info, "cluster_site_reason"));
  const health =
    level && readHealth(level, reason, (name) => infoText(info, `cluster_site_${name}`));
  const backup = readBackup((word) => unescaped(infoText(info, `cluster_site_backup_${word}`)));
  return {
    state,
    ...(backup && { backup }),
    next: unescaped(infoText(info, "cluster_keeper_next")),
    isPausedHere: infoText(info, "cluster_keeper_paused") === "1",
    ...(health && { health }),
    ...(infoText(info, "cluster_site_boxes_vote") === "1" && { doBoxesVote: true }),
  };
}

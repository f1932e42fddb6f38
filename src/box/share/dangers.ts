/**
 * Finds changes to the shared configuration that would destroy data, stop writes or saturate the network link, given
 * the state of the running nodes. `atoll config` requires `--yes` for them.
 */

import { backupsKept } from "../../keeper/backup-plan.ts";
import { shellWord } from "../../uplink/command-words.ts";
import { centreName, parseCentre, parseRetention } from "../../uplink/settings.ts";
import { nodeDangers, type RunningBox } from "./node-dangers.ts";

type Settings = ReadonlyMap<string, string>;

/** A backup interval below this, without a unit, was probably meant as hours or minutes. */
const secondsMin = 300;

function keptBy(settings: Settings): number {
  return Number(settings.get("backup-keep") ?? backupsKept);
}

/**
 * Returns true if the new settings may delete backups that the old ones would have left alone, because the target has
 * changed or `backup-keep` is lower.
 */
export function changesRotation(before: Settings, after: Settings): boolean {
  const target = after.get("backup-target");
  if (target === undefined) return false;
  return target !== before.get("backup-target") || keptBy(after) < keptBy(before);
}

/**
 * Returns a description of each dangerous change. Only settings that change are checked, so the current configuration
 * can always be applied again.
 */
export function dangersOf(
  before: Settings,
  after: Settings,
  boxes: readonly RunningBox[],
  backupCount: number | undefined,
): string[] {
  const changed = (name: string): string | undefined =>
    before.get(name) === after.get(name) ? undefined : after.get(name);
  const interval = changed("backup-interval") ?? "";
  const usualCount = before.has("backup-target") ? keptBy(before) : 0;
  const surplus = changesRotation(before, after) ? (backupCount ?? usualCount) - keptBy(after) : 0;
  return [
    ...nodeDangers(before, after, boxes),
    /^\d+$/.test(interval) &&
      Number(interval) < secondsMin &&
      `backup-interval ${interval} means seconds, so new backups soon replace all old ones. ` +
        `Write ${interval}h, or ${interval}s`,
    surplus > 0 && `backup-keep ${keptBy(after)} deletes up to ${surplus} backups`,
    before.has("backup-key-file") &&
      !after.has("backup-key-file") &&
      after.has("backup-target") &&
      "without backup-key-file, new backups are not encrypted",
    ...["uplink-target", "uplink-prefix"].map(
      (name) =>
        before.has(name) &&
        changed(name) !== undefined &&
        `with another ${name}, the uplink sends everything that the new destination lacks, from the beginning`,
    ),
    ...uplinkDangers(before, after),
  ].filter((clause) => typeof clause === "string");
}

function uplinkDangers(before: Settings, after: Settings): (string | false)[] {
  const limitDanger = (
    name: string,
    parse: (text: string) => number | undefined,
  ): string | false => {
    const limitIn = (settings: Settings): number => parse(settings.get(name) ?? "") || Infinity;
    return (
      limitIn(after) < limitIn(before) &&
      `${name} ${after.get(name)} deletes older data at the centre`
    );
  };
  const hadOutbox = outboxPatterns(before).length > 0;
  const hasOutbox = outboxPatterns(after).length > 0;
  const groupsIn = (settings: Settings): number =>
    Number(settings.get("uplink-outbox-groups") ?? 1);
  const isWider = outboxPatterns(after).some(
    (pattern) => !outboxPatterns(before).some((old) => old === "*" || old === pattern),
  );
  const outboxNames = [...before.keys()].filter((name) => name.startsWith("uplink-outbox"));
  const [oldCentre, newCentre] = [before, after].map((settings) => {
    const centre = parseCentre(settings.get("uplink-target") ?? "");
    return centre && centreName(centre);
  });
  const hasOtherStreams = ["uplink-keys", "uplink-prefix", "uplink-db"].some(
    (name) => before.get(name) !== after.get(name),
  );
  return [
    limitDanger("uplink-maxlen", Number),
    limitDanger("uplink-retention", parseRetention),
    hasOutbox &&
      (isWider || groupsIn(after) < groupsIn(before) || hasOtherStreams) &&
      "uplink-outbox deletes all entries at the site that are sent and acknowledged, including existing ones",
    hadOutbox &&
      hasOtherStreams &&
      "the outbox's group stays in streams that the uplink no longer sends, so ACKED deletes nothing there. " +
        `First run atoll config unset ${outboxNames.join(" ")}, or run atoll uplink remove afterwards`,
    hadOutbox &&
      oldCentre !== undefined &&
      newCentre !== undefined &&
      oldCentre !== newCentre &&
      "the outbox keeps all new entries for the former address too, " +
        `until you run atoll uplink remove --outbox-of=${shellWord(oldCentre)}`,
  ];
}

function outboxPatterns(settings: Settings): string[] {
  if (settings.get("uplink-outbox") === "yes") return ["*"];
  return settings.get("uplink-outbox-keys")?.split(" ") ?? [];
}

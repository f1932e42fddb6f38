/** `atoll backup --check`: opens the newest backup as a restore would, and verifies its contents. */
import {
  isFinished,
  isWhole,
  listEntries,
  markDamaged,
  readNewest,
  unfinishedText,
} from "./catalog.ts";
import { unpackConfiguration } from "./configuration.ts";
import { Packer } from "./format.ts";
import { type Place, salvageWarning, timeText } from "./open.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";
import { isStoredIntact } from "./transfer.ts";

export interface Checked {
  /** Of all that are finished. */
  count?: number | undefined;
  number?: number | undefined;
  madeMs?: number | undefined;
  /** The failure says nothing about the backup. */
  isUnanswered?: boolean | undefined;
}

/** With `isQuick`, it reads only the manifest. */
export async function checkBackup(
  tool: BackupTool,
  { store, name, secrets }: Place,
  isQuick: boolean,
  result: Checked,
): Promise<void> {
  const entries = await listEntries(store, name)
    .then((listed) => readNewest(store, listed))
    .catch((fault: BackupFault) => {
      result.isUnanswered = fault.kind === "silent";
      throw fault;
    });
  const sources = new Set(entries.map(({ source }) => source));
  if (sources.size > 1)
    throw new BackupFault(
      `${store.address} has backups of ${sources.size} sources. Choose one with --name`,
    );
  const finished = entries.filter(isFinished);
  result.count = finished.length;
  const newest = finished.at(-1);
  for (const entry of entries.filter(({ number }) => number > (newest?.number ?? 0)))
    tool.say("warning", unfinishedText(entry));
  if (newest === undefined) throw new BackupFault(`${store.address} has no backup`);
  if (!isWhole(newest)) throw new BackupFault(`Backup ${newest.number} ${newest.flaw}`);
  const { manifest } = newest;
  const packer = Packer.of(manifest, secrets);
  if (manifest.configuration !== undefined) unpackConfiguration(packer, manifest);
  if (!isQuick && !(await isStoredIntact(store, newest, tool.begin))) {
    await markDamaged(store, newest).catch(({ message }: BackupFault) =>
      tool.say("warning", `${message}. Without that mark, --keep counts the backup as whole.`),
    );
    throw new BackupFault(
      `Backup ${manifest.number} is damaged: a checksum differs. Check the target's disk, and make a new backup`,
    );
  }
  if (manifest.isSalvaged) tool.say("warning", salvageWarning(manifest));
  Object.assign(result, { number: manifest.number, madeMs: manifest.createdMs });
  tool.say(
    "success",
    `Backup ${manifest.number}, from ${timeText(manifest)}, can be opened, and all its files are present. ` +
      (isQuick ? "Their contents were not verified." : "Their checksums are correct."),
  );
}

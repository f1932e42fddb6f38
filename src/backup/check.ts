/** Opens the newest backup as a restore would, but reads only its manifest. */
import { isFinished, listEntries, readNewest } from "./catalog.ts";
import { unpackConfiguration } from "./configuration.ts";
import { Packer } from "./format.ts";
import { type Place, salvageWarning, timeText } from "./open.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Checked {
  /** Of all that are finished. */
  count?: number | undefined;
  number?: number | undefined;
  madeMs?: number | undefined;
  /** The failure says nothing about the backup. */
  isUnanswered?: boolean | undefined;
}

export async function checkBackup(
  tool: BackupTool,
  { store, name, secrets }: Place,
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
  const { number, manifest, flaw } = finished.at(-1) ?? {};
  if (manifest === undefined)
    throw new BackupFault(flaw ? `Backup ${number} ${flaw}` : `${store.address} has no backup`);
  const packer = Packer.of(manifest, secrets);
  if (manifest.configuration !== undefined) unpackConfiguration(packer, manifest);
  if (manifest.isSalvaged) tool.say("warning", salvageWarning(manifest));
  Object.assign(result, { number: manifest.number, madeMs: manifest.createdMs });
  tool.say(
    "success",
    `Backup ${manifest.number}, from ${timeText(manifest)}, can be opened, and all its files are present. ` +
      "Their contents were not verified.",
  );
}

/** Opens the newest backup as a restore would, but reads only its manifest. */
import { choose, isFinished, listEntries, readNewest } from "./catalog.ts";
import { Packer } from "./format.ts";
import { type Place, timeText } from "./open.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Checked {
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
    throw new BackupFault(`${store.address} has ${sources.size} sources. Choose one with --name`);
  const { manifest } = choose(entries, store.address, entries.findLast(isFinished)?.number);
  Packer.of(manifest, secrets);
  Object.assign(result, { number: manifest.number, madeMs: manifest.createdMs });
  tool.say(
    "success",
    `Backup ${manifest.number}, from ${timeText(manifest)}, opens, and has all its pieces. Their bytes were not read.`,
  );
}

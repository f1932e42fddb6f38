/** Writes a backup as plain RDB files. */
import { appendFileSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { latin1, toByteText } from "../base/bytes/bytes.ts";
import { failureOf, syncDirectory } from "../io/files/disk.ts";
import { slotRanges } from "../remote/managed-node.ts";
import type { SavedConfiguration } from "./configuration.ts";
import { type Place, withBackup } from "./open.ts";
import { type BackupPart, bytesStep } from "./plain-files.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

/** With `formatConfiguration`, the folder also gets the file `shared.conf`. */
export async function unpackBackup(
  tool: BackupTool,
  place: Place,
  number: number | undefined,
  folder: string,
  formatConfiguration?: (saved: SavedConfiguration) => string,
): Promise<void> {
  if (attempt(() => readdirSync(folder))?.length) throw new BackupFault(`${folder} is not empty`);
  let configuration: string | undefined;
  const keep = (saved: SavedConfiguration): void => {
    configuration = formatConfiguration?.(saved);
  };
  const write = (parts: readonly BackupPart[]): void => {
    const temporary = join(folder, "unfinished");
    const failure = failureOf(() => writeFiles(tool, parts, folder, temporary, configuration));
    attempt(() => rmSync(temporary));
    if (failure !== undefined) throw new BackupFault(`Cannot unpack into ${folder}: ${failure}`);
    tool.say("success", `${folder} has ${readdirSync(folder).sort().join(", ")}.`);
  };
  await withBackup(tool, place, number, write, formatConfiguration && keep);
}

/** With `nodes.json`, the folder is one that `restore` reads. */
function writeFiles(
  tool: BackupTool,
  parts: readonly BackupPart[],
  folder: string,
  temporary: string,
  configuration: string | undefined,
): void {
  mkdirSync(folder, { recursive: true });
  const count = bytesStep(tool, "Unpacking", parts);
  const nodes = parts.map(({ chunks, slots }, index) => {
    for (const chunk of chunks()) {
      appendFileSync(temporary, chunk, { mode: 0o600, flush: true });
      count(chunk.length);
    }
    renameSync(temporary, join(folder, `shard-${index + 1}.rdb`));
    return {
      name: String(index + 1),
      slots: slotRanges(slots).map(({ first, last }) => [first, last]),
    };
  });
  writeFileSync(join(folder, "nodes.json"), `${JSON.stringify(nodes)}\n`, { flush: true });
  if (configuration !== undefined)
    writeFileSync(join(folder, "shared.conf"), latin1(configuration), { mode: 0o600, flush: true });
  syncDirectory(toByteText(folder));
}

/** The part of `atoll check-aof` that reports emptied files and lost lines of a manifest, and offers the repair. */

import { basename, dirname, join } from "node:path";
import { diskAppendFiles } from "../../io/files/append-files.ts";
import { type AofManifest, formatManifest, manifestName } from "../../persistence/manifest.ts";
import {
  findEmptiedFile,
  findUnlistedFile,
  type MissingData,
} from "../../persistence/missing-data.ts";
import { restoreManifest } from "./lost-manifest.ts";
import { confirm, printLine } from "./options.ts";

/** `path` is that of the manifest. */
export function findMissingData(path: string, manifest: AofManifest): MissingData | undefined {
  const sizeOf = (name: string): number => diskAppendFiles.size(join(dirname(path), name));
  const names = diskAppendFiles.list(dirname(path));
  const folder = {
    names: typeof names === "string" ? [] : names,
    appendFilename: basename(path, manifestName("")),
  };
  return findEmptiedFile(manifest, sizeOf) ?? findUnlistedFile(manifest, folder, sizeOf);
}

/** Prints the choices. With `fix`, it offers to change the manifest, and returns true if it has done so. */
export function repairMissingData(
  path: string,
  manifest: AofManifest,
  { kind, name, text }: MissingData,
  fix: boolean,
): boolean {
  printLine(`${text}.`);
  if (kind === "unlisted") {
    printLine(`If ${name} is left from another log, move it away instead.`);
    return restoreManifest(path, fix);
  }
  printLine(
    "Restore a backup. Or move this folder away: a server then starts from its RDB file, " +
      "and on a box, atoll recover shows how to continue.",
  );
  // The later writes make no sense without the data that they change.
  if (name !== manifest.increments.at(-1)?.name) return false;
  printLine("--fix lets the server start without the writes of that file.");
  return fix && confirm() && acceptEmptyEnd(path, manifest);
}

/** Lets the server start although the last file has become empty. Returns false if the manifest cannot be written. */
export function acceptEmptyEnd(path: string, manifest: AofManifest): boolean {
  const { filledNames = [] } = manifest;
  const last = manifest.increments.at(-1)?.name ?? "";
  if (!filledNames.includes(last) || diskAppendFiles.size(join(dirname(path), last)) > 0)
    return true;
  const rest = filledNames.filter((name) => name !== last);
  const text = formatManifest({ ...manifest, filledNames: rest });
  const failure = diskAppendFiles.replaceNow(path, text);
  if (failure !== undefined) printLine(`Cannot write ${path}: ${failure}`);
  return failure === undefined;
}

/** The part of `atoll check-aof` that replaces a lost manifest by one that lists the files in its folder. */

import { chownSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { diskAppendFiles } from "../../io/files/append-files.ts";
import { pathBytes } from "../../io/files/path.ts";
import {
  type AofManifest,
  emptyManifest,
  formatManifest,
  manifestName,
  numberedFiles,
} from "../../persistence/manifest.ts";
import { confirm, printLine } from "./options.ts";

const suffix = manifestName("");

export function isManifestPath(path: string): boolean {
  return path.endsWith(suffix);
}

function copyOwner(source: string, target: string): void {
  const { uid, gid } = statSync(pathBytes(source));
  chownSync(pathBytes(target), uid, gid);
}

/**
 * Prints the manifest that the files beside `path` need. With `fix`, it offers to write it, and returns true if it has
 * done so.
 */
export function restoreManifest(path: string, fix: boolean): boolean {
  const names = diskAppendFiles.list(dirname(path));
  if (typeof names === "string") return false;
  const { bases, increments } = numberedFiles(names, basename(path, suffix));
  const [base] = bases;
  if (base === undefined) return false;
  const manifest: AofManifest = { ...emptyManifest, base, increments };
  const first = increments[0]?.sequence ?? 0;
  if (bases.length > 1 || increments.some(({ sequence }, at) => sequence !== first + at)) {
    const found = [...bases, ...increments].map(({ name }) => name).join(", ");
    printLine(
      `The manifest is lost, and these files do not form one log: ${found}.\n` +
        "Move all files away but the newest base file and the incremental files that were written with it or later. " +
        "Then run this command again.",
    );
    return false;
  }
  const text = formatManifest(manifest);
  printLine(`The manifest is lost. The files in its folder need this one:\n${text.trimEnd()}`);
  if (!fix) printLine("Use the --fix option to write it.");
  if (!fix || !confirm()) return false;
  const failure = diskAppendFiles.replaceNow(path, text);
  // The tool may run as root, and the server as another user.
  if (failure === undefined) attempt(() => copyOwner(join(dirname(path), base.name), path));
  if (failure !== undefined) printLine(`Cannot write ${path}: ${failure}`);
  return failure === undefined;
}

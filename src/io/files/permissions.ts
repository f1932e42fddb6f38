/** The permissions of files that contain users' data or passwords. Used by the servers and the tools. */

import { fchmodSync, fstatSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { pathBytes } from "./path.ts";

const setGroupIdBit = 0o2000;
const othersBits = 0o007;

/**
 * Returns the widest mode of a new file or folder: only for its owner, unless the operator has marked the surrounding
 * folder as a group's with `chmod g+s`.
 */
export function privateMode(path: string, kind: "file" | "folder" = "file"): number {
  const folderMode = attempt(() => statSync(pathBytes(dirname(path))).mode) ?? 0;
  const mode = (folderMode & setGroupIdBit) === 0 ? 0o700 : 0o770;
  return kind === "file" ? mode & 0o666 : mode;
}

/**
 * Returns the mode for a data file that has had `mode`. Access for everyone is the default of Redis and of earlier
 * releases, so it does not count as the operator's choice. Any narrower mode does.
 */
export function narrowedMode(path: string, mode: number): number {
  return (mode & othersBits) === 0 ? mode : mode & privateMode(path);
}

/** Applies `narrowedMode` to an open file, as far as the system allows. Pipes and devices stay as they are. */
export function narrowAccess(descriptor: number, path: string): void {
  const status = fstatSync(descriptor);
  const mode = narrowedMode(path, status.mode);
  if (status.isFile() && mode !== status.mode) attempt(() => fchmodSync(descriptor, mode));
}

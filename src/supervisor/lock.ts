/** A lock that lets only one `atoll up`, box or `atoll down` at a time use a directory. */

import {
  closeSync,
  constants,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { lockFile } from "../io/files/file-lock.ts";
import { codeOf } from "../io/system-error.ts";
import { descriptorsOf, findProcess, holdsLock, isListedWithLock } from "./processes.ts";
import { suggest } from "./texts.ts";

const LOCK = "atoll-up.lock";

export type DirectoryLock =
  | { readonly held: true; readonly release: () => void }
  /** The process that holds the lock. Undefined if it is that of another user, or outside of our container. */
  | { readonly held: false; readonly holder: number | undefined };

/**
 * Locks the directory (flock) until `release` is called or this process ends in any way. If this user may not write
 * there, nothing is locked: the next access to the directory reports the reason.
 *
 * There are two locks. A full or read-only disk may take no lock file, so one is on the directory itself. That on the
 * file also excludes other machines that share the directory.
 */
export function lockDirectory(directory: string): DirectoryLock {
  const path = join(directory, LOCK);
  let file: number | undefined;
  try {
    mkdirSync(directory, { recursive: true });
    file = openSync(path, "a+");
  } catch (error) {
    if (codeOf(error) === "EACCES") return { held: true, release: () => undefined };
    file = attempt(() => openSync(path, "r"));
  }
  const own = attempt(() => openSync(directory, constants.O_DIRECTORY));
  const descriptors = [file, own].filter((each) => each !== undefined);
  const release = (): void => {
    for (const descriptor of descriptors) attempt(() => closeSync(descriptor));
  };
  const refused = descriptors.find((descriptor) => lockFile(descriptor) === false);
  if (refused !== undefined) {
    release();
    return { held: false, holder: holderOf(refused === file ? path : realpathSync(directory)) };
  }
  // On a bad disk, the lock is held without the process ID.
  attempt(() => {
    if (file === undefined) return;
    ftruncateSync(file, 0);
    writeSync(file, `${process.pid}\n`);
  });
  return { held: true, release };
}

/** The number in the file is that which the holder has in its own container. From outside, the kernel must be asked. */
function holderOf(path: string): number | undefined {
  const written = attempt(() => Number(readFileSync(path, "utf8")));
  // Not every kernel lists locks. The process with that number has no other reason to have the file open.
  const isHolder = (pid: number): boolean =>
    pid === written
      ? descriptorsOf(pid, path).length > 0 || isListedWithLock(pid, path)
      : holdsLock(pid, path);
  return findProcess(isHolder, written);
}

/** `noun` is what runs there. */
export function lockedText(directory: string, holder: number | undefined, noun: string): string {
  const who = holder === undefined ? "another atoll" : `another atoll (process ${holder})`;
  return (
    `${who} is running the ${noun} in ${directory}; ` +
    `${suggest("status", directory)} shows it, ${suggest("down", directory)} stops it`
  );
}

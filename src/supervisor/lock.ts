/** A lock that lets only one `atoll up`, box or `atoll down` at a time use a directory. */

import { closeSync, ftruncateSync, mkdirSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { lockFile } from "../io/files/file-lock.ts";
import { descriptorsOf, findProcess, holdsLock } from "./processes.ts";
import { suggest } from "./texts.ts";

const LOCK = "atoll-up.lock";

export type DirectoryLock =
  | { readonly held: true; readonly release: () => void }
  /** The process that holds the lock. Undefined if it is that of another user, or outside of our container. */
  | { readonly held: false; readonly holder: number | undefined };

/**
 * Locks the directory (flock) until `release` is called or this process ends in any way. If the lock file cannot be
 * created, nothing is locked: the next access to the directory reports the reason.
 */
export function lockDirectory(directory: string): DirectoryLock {
  const path = join(directory, LOCK);
  let descriptor: number;
  try {
    mkdirSync(directory, { recursive: true });
    descriptor = openSync(path, "a+");
  } catch {
    return { held: true, release: () => undefined };
  }
  if (lockFile(descriptor) === false) {
    closeSync(descriptor);
    return { held: false, holder: holderOf(path) };
  }
  try {
    ftruncateSync(descriptor, 0);
    writeSync(descriptor, `${process.pid}\n`);
  } catch {
    // The disk is full. The lock is held, but without the process ID.
  }
  return { held: true, release: () => closeSync(descriptor) };
}

/** The number in the file is that which the holder has in its own container. From outside, the kernel must be asked. */
function holderOf(path: string): number | undefined {
  const written = attempt(() => Number(readFileSync(path, "utf8")));
  // Not every kernel lists locks. The process with that number has no other reason to have the file open.
  const isHolder = (pid: number): boolean =>
    pid === written ? descriptorsOf(pid, path).length > 0 : holdsLock(pid, path);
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

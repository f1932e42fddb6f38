/** A lock that lets only one `atoll up`, box or `atoll down` at a time use a directory. */
import {
  closeSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { lockFile } from "../io/files/file-lock.ts";
import { isSameFile } from "./node.ts";
import { suggest } from "./texts.ts";

const LOCK = "atoll-up.lock";

export type DirectoryLock =
  | { readonly held: true; readonly release: () => void }
  /** The process that holds the lock, if known. */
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
    const holder = Number(readFileSync(path, "utf8"));
    return {
      held: false,
      holder: holder > 1 || (holder === 1 && isOpenInFirstProcess(path)) ? holder : undefined,
    };
  }
  try {
    ftruncateSync(descriptor, 0);
    writeSync(descriptor, `${process.pid}\n`);
  } catch {
    // The disk is full. The lock is held, but without the process ID.
  }
  return { held: true, release: () => closeSync(descriptor) };
}

/** In a container, `atoll up` may be process 1. Seen from outside, that number is the machine's init. */
function isOpenInFirstProcess(path: string): boolean {
  const descriptors = attempt(() => readdirSync("/proc/1/fd")) ?? [];
  return descriptors.some((name) => isSameFile(`/proc/1/fd/${name}`, path));
}

/** `noun` is what runs there. */
export function lockedText(directory: string, holder: number | undefined, noun: string): string {
  const who = holder === undefined ? "another atoll" : `another atoll (process ${holder})`;
  return (
    `${who} is running the ${noun} in ${directory}; ` +
    `${suggest("status", directory)} shows it, ${suggest("down", directory)} stops it`
  );
}

/**
 * Helpers for file operations that must sync to disk between their steps. Such an operation is written once, as a
 * generator that yields each descriptor to sync, and can then run either synchronously or in the background. The
 * functions here throw system errors.
 */

import {
  close,
  closeSync,
  constants,
  fsync,
  fsyncSync,
  openSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { codeOf, isOutOfRoom } from "../system-error.ts";
import { dropAllAside } from "./aside-folder.ts";
import { pathBytes } from "./path.ts";

/** `yield descriptor` returns when the file is on disk, and throws if the sync fails. */
export type DiskSteps = Generator<number, void, void>;

/**
 * Errors that say that a directory cannot be synced at all: the file system lacks the function (shared folders of
 * virtual machines, SMB, FUSE), or the directory may be changed but not read.
 */
const cannotSync: ReadonlySet<string> = new Set([
  "EINVAL",
  "EBADF",
  "ENOSYS",
  "ENOTSUP",
  "EOPNOTSUPP",
  "EACCES",
]);

/** `onSyncFailed` is called if the steps end because of a sync, not because of another error. */
export function runNow(steps: DiskSteps, onSyncFailed?: () => void): void {
  for (let step = steps.next(); step.done !== true;) {
    let failure: unknown;
    try {
      fsyncSync(step.value);
    } catch (reason) {
      failure = reason;
    }
    try {
      step = failure === undefined ? steps.next() : steps.throw(failure);
    } catch (reason) {
      if (reason === failure) onSyncFailed?.();
      throw reason;
    }
  }
}

/** `done` receives what the steps have thrown, or undefined. */
export function runLater(steps: DiskSteps, done: (reason: unknown) => void): void {
  const resume = (failure?: Error | null): void => {
    let step: IteratorResult<number, void>;
    try {
      step = failure ? steps.throw(failure) : steps.next();
    } catch (reason) {
      done(reason);
      return;
    }
    if (step.done === true) done(undefined);
    else fsync(step.value, resume);
  };
  resume();
}

/** Makes the name of a new or renamed file durable. */
export function syncName(path: string): DiskSteps {
  return syncNames(dirname(path));
}

/** Does the same for all files in a directory, as far as the file system can. */
export function* syncNames(path: string): DiskSteps {
  let directory: number | undefined;
  try {
    directory = openSync(pathBytes(path), "r");
    yield directory;
  } catch (reason) {
    if (!cannotSync.has(codeOf(reason))) throw reason;
  } finally {
    if (directory !== undefined) closeSync(directory);
  }
}

export function writeAll(descriptor: number, bytes: Uint8Array, position: number): void {
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(descriptor, bytes, at, bytes.length - at, position + at);
    } catch (reason) {
      // No write may fail for the sake of data that was only set aside.
      if (!isOutOfRoom(reason) || !dropAllAside()) throw reason;
    }
  }
}

/** The flags for reading a path that may turn out to be a pipe, whose opening would otherwise wait for a writer. */
export const READ_WITHOUT_WAITING = constants.O_RDONLY | constants.O_NONBLOCK;

/** Opens a file for the time of `use`. */
export function withFile<Result>(
  path: string,
  flags: string | number,
  use: (descriptor: number) => Result,
): Result {
  const descriptor = openSync(pathBytes(path), flags);
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

let closingCount = 0;

/**
 * Closes a file in the background. If it no longer has a name, this frees its blocks, which takes milliseconds for a
 * few hundred megabytes.
 */
export function closeLater(descriptor: number): void {
  close(descriptor, expectClose());
}

/** Makes `isClosing` true until the returned function is called. */
export function expectClose(): () => void {
  closingCount++;
  return () => closingCount--;
}

/** Returns true while a file is being closed, which may free its blocks. */
export function isClosing(): boolean {
  return closingCount > 0;
}

/** Deletes a file. Does nothing if there is none, or if it cannot be deleted. */
export function removeFile(path: string): void {
  attempt(() => unlinkSync(pathBytes(path)));
}

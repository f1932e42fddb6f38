/**
 * Paths in the configuration are bytes, one per code unit, in the encoding of the file system. `pathBytes` converts
 * them for the runtime's file functions.
 */
import { closeSync, constants, existsSync, openSync, readlinkSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { latin1, toByteText, untilZero, utf8 } from "../../base/bytes/bytes.ts";

/** Linux's O_PATH: opens a directory that may be entered even if it cannot be listed. */
const O_PATH = 0o10000000;

/** Returns the path up to its first zero byte, as C reads it. */
export function pathBytes(path: string): Buffer {
  return Buffer.from(untilZero(path), "latin1");
}

/** Decodes a path as UTF-8. Returns undefined if it is not valid. */
export function unicodeText(path: string): string | undefined {
  const bytes = latin1(path);
  const text = Buffer.from(bytes).toString("utf8");
  return Buffer.compare(utf8(text), bytes) === 0 ? text : undefined;
}

export function workingDirectory(): string {
  try {
    return readlinkSync("/proc/self/cwd", { encoding: "buffer" }).toString("latin1");
  } catch {
    return toByteText(process.cwd());
  }
}

/** Linux marks the path of a deleted directory, but that may also be the name of one that exists. */
export function isInDeletedDirectory(): boolean {
  const path = workingDirectory();
  return path.endsWith(" (deleted)") && !existsSync(pathBytes(path));
}

/** Throws if the system refuses. */
export function enterDirectory(path: string): void {
  const whole = untilZero(path);
  const text = unicodeText(whole);
  if (text !== undefined) {
    process.chdir(text);
    return;
  }
  // The runtime accepts only text, so the directory is entered through its descriptor.
  const descriptor = openSync(pathBytes(whole), O_PATH | constants.O_DIRECTORY);
  try {
    process.chdir(`/proc/self/fd/${descriptor}`);
  } finally {
    closeSync(descriptor);
  }
}

export function absolutePath(path: string): string {
  return path.startsWith("/") ? resolve(path) : resolve(workingDirectory(), path);
}

/**
 * Returns a function that gives a path to the file which `given` names now. If that is relative, it also follows a
 * working directory that is renamed, as in Redis. It does not follow a change of `dir`.
 */
export function lastingPath(given: string, absolute = absolutePath(given)): () => string {
  const prefix = `${workingDirectory()}/`;
  if (given.startsWith("/") || !absolute.startsWith(prefix)) return () => absolute;
  const start = workingInode();
  return () => (workingInode() === start ? absolute.slice(prefix.length) : absolute);
}

function workingInode(): string {
  const status = attempt(() => statSync("."));
  return `${status?.dev}:${status?.ino}`;
}

/** General file helpers: reading and replacing files, syncing directories, and checking free disk space. */

import {
  closeSync,
  copyFileSync,
  fsyncSync,
  linkSync,
  openSync,
  readSync,
  realpathSync,
  rmSync,
  statfsSync,
} from "node:fs";
import { parseUserLine } from "../../acl/files.ts";
import { attempt } from "../../base/attempt.ts";
import type { ConfigEnvironment } from "../../config/directive.ts";
import { failure, type Outcome, success } from "../../config/directive.ts";
import { systemErrorText } from "../system-error.ts";
import { type DiskSteps, runLater, runNow, syncNames, withFile } from "./disk-steps.ts";
import { enterDirectory, pathBytes, workingDirectory } from "./path.ts";
import { expandPattern } from "./path-pattern.ts";
import { finishReplacement, replaceContent } from "./replace-file.ts";
import { readSettingsText } from "./settings-text.ts";

/** Returns one character for each byte. It fails for a file that is too large, or in an unknown encoding. */
export function readText(path: string): Outcome<string, string> {
  try {
    return withFile(path, "r", (descriptor) =>
      readSettingsText((piece) => readSync(descriptor, piece)),
    );
  } catch (reason) {
    return failure(systemErrorText(reason));
  }
}

/** Runs a file operation. Returns the error message if it fails, or undefined if it succeeds. */
export function failureOf(action: () => void): string | undefined {
  try {
    action();
    return undefined;
  } catch (reason) {
    return systemErrorText(reason);
  }
}

/** Runs steps without blocking. `done` receives the reason if they fail. */
export function inBackground(steps: DiskSteps, done: (failure: string | undefined) => void): void {
  runLater(steps, (reason) => done(reason === undefined ? undefined : systemErrorText(reason)));
}

/** Replaces a file atomically and durably (`replace-file.ts`). Returns the reason if that fails. */
export function replaceFile(path: string, content: Uint8Array): string | undefined {
  return failureOf(() => runNow(replaceContent(path, content, `.tmp-${process.pid}`)));
}

/** Makes new and renamed files in the directory durable, as far as the file system can. Throws if that fails. */
export function syncDirectory(path: string): void {
  runNow(syncNames(path));
}

/** Returns the bytes that `df` shows as available. Returns infinity if the file system reports no sizes. */
export function freeRoom(directory: string | Buffer): number {
  const disk = attempt(() => statfsSync(directory));
  return disk?.blocks ? disk.bavail * disk.bsize : Number.POSITIVE_INFINITY;
}

/** Returns the functions of the operating system that reading a configuration needs. */
export function configEnvironment(isCommand: (name: string) => boolean): ConfigEnvironment {
  return {
    readFile: (path) => {
      const fault = failureOf(() => finishReplacement(path));
      return fault === undefined ? readText(path) : failure(fault);
    },
    expandPattern,
    changeDirectory: (path) => {
      try {
        enterDirectory(path);
        return success(workingDirectory());
      } catch (reason) {
        return failure(systemErrorText(reason));
      }
    },
    logFileFault: (path) => failureOf(() => closeSync(openSync(pathBytes(path), "a"))),
    isCommand,
    userFault: (words) => {
      const user = parseUserLine(words.slice(1), "resetchannels");
      return user.ok ? undefined : { argument: user.error.rule, reason: user.error.reason };
    },
  };
}

/** Gives a file a second name, or copies it where the file system cannot do that. */
export function duplicate(from: string, to: string): void {
  const source = realpathSync(pathBytes(from), { encoding: "buffer" });
  const target = pathBytes(to);
  rmSync(target, { force: true });
  if (failureOf(() => linkSync(source, target)) === undefined) return;
  copyFileSync(source, target);
  withFile(to, "r", fsyncSync);
}

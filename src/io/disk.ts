import { FFIType } from "bun:ffi";
import {
  close,
  closeSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { parseUserLine } from "../acl/files.ts";
import { latin1Text } from "../base/bytes.ts";
import type { ConfigEnvironment } from "../config/directive.ts";
import { failure, type Outcome, success } from "../config/directive.ts";
import { enterDirectory, pathBytes, workingDirectory } from "./path.ts";
import { expandPattern } from "./path-pattern.ts";
import { systemFunctions } from "./system-library.ts";

/** Returns the runtime's table of errors. The large module is loaded only when a system call has failed. */
function systemErrors(): Map<number, [name: string, text: string]> {
  return process.getBuiltinModule("node:util").getSystemErrorMap();
}

/** Returns the C library's text for a failed system call: `No such file or directory`. */
export function systemErrorText(reason: unknown): string {
  const { code, message } = reason as { readonly code?: string; readonly message?: string };
  // The runtime itself refuses an empty path; the system would report that it does not exist.
  if (code === "ERR_INVALID_ARG_TYPE") return errorCodeText("ENOENT");
  return code === undefined ? (message ?? String(reason)) : errorCodeText(code);
}

export function errorCodeText(code: string): string {
  for (const [number, [name]] of systemErrors()) {
    if (name === code) return errorNumberText(-number);
  }
  return code;
}

/** Returns the text for an error number of the system. */
export function errorNumberText(errno: number): string {
  const library = systemFunctions({ strerror: { args: [FFIType.i32], returns: FFIType.cstring } });
  if (library !== undefined) return String(library.strerror(errno));
  const [, text] = systemErrors().get(-errno) ?? ["", `error ${errno}`];
  return text;
}

export function readText(path: string): Outcome<string, string> {
  try {
    return success(latin1Text(readFileSync(pathBytes(path))));
  } catch (reason) {
    return failure(systemErrorText(reason));
  }
}

/**
 * Replaces a file atomically: temporary file next to it, fsync, rename, fsync of the directory. After a crash there is
 * either the old or the new content. Returns the reason if that fails.
 */
export function replaceFile(path: string, content: Uint8Array): string | undefined {
  const temporary = `${path}.tmp-${process.pid}`;
  try {
    const file = openSync(pathBytes(temporary), "w", modeOf(path));
    try {
      for (let at = 0; at < content.length; ) at += writeSync(file, content, at);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    renameSync(pathBytes(temporary), pathBytes(path));
    syncDirectory(dirname(path));
    return undefined;
  } catch (reason) {
    try {
      unlinkSync(pathBytes(temporary));
    } catch {
      // The file was never created.
    }
    return systemErrorText(reason);
  }
}

/** Returns the permissions for a file's successor: one with passwords must not become readable for more people. */
function modeOf(path: string): number {
  try {
    return statSync(pathBytes(path)).mode & 0o777;
  } catch {
    return 0o644;
  }
}

/**
 * Overwrites a text file in place, which works even on a full disk. First extends it to the needed length with line
 * feeds, which its readers ignore. If there is no space for them, the text stays unchanged. Throws if writing fails.
 */
export function overwriteText(path: string, content: Uint8Array, durable: boolean): void {
  const file = openSync(pathBytes(path), "r+");
  try {
    const { size } = fstatSync(file);
    // If the new text is shorter, the rest of the old text must not follow it, even for a moment.
    const padded = new Uint8Array(Math.max(size, content.length)).fill(0x0a);
    for (let at = size; at < padded.length; ) {
      at += writeSync(file, padded, at, padded.length - at, at);
    }
    padded.set(content);
    for (let at = 0; at < padded.length; ) {
      at += writeSync(file, padded, at, padded.length - at, at);
    }
    ftruncateSync(file, content.length);
    if (durable) fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Makes new and renamed files in the directory durable. */
export function syncDirectory(path: string): void {
  const directory = openSync(pathBytes(path), "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** Does the same as `syncDirectory` without blocking. `done` receives the reason if that fails. */
export function syncDirectoryLater(
  path: string,
  done: (failure: string | undefined) => void,
): void {
  let directory: number;
  try {
    directory = openSync(pathBytes(path), "r");
  } catch (reason) {
    done(systemErrorText(reason));
    return;
  }
  fsync(directory, (reason) => {
    closeLater(directory);
    done(reason === null || reason === undefined ? undefined : systemErrorText(reason));
  });
}

/**
 * Closes a file in the background. If it no longer has a name, this frees its blocks, which takes milliseconds for a
 * few hundred megabytes.
 */
export function closeLater(descriptor: number): void {
  close(descriptor, () => undefined);
}

/** Renames a file over another one, whose blocks are freed in the background. */
export function renameOver(from: string, to: string): void {
  let old: number | undefined;
  try {
    old = openSync(pathBytes(to), "r");
  } catch {
    // The file does not exist or cannot be read. In the second case `renameSync` frees its blocks at once.
  }
  try {
    renameSync(pathBytes(from), pathBytes(to));
  } finally {
    if (old !== undefined) closeLater(old);
  }
}

/** Returns the functions of the operating system that reading a configuration needs. */
export function configEnvironment(isCommand: (name: string) => boolean): ConfigEnvironment {
  return {
    readFile: readText,
    expandPattern,
    changeDirectory: (path) => {
      try {
        enterDirectory(path);
        return success(workingDirectory());
      } catch (reason) {
        return failure(systemErrorText(reason));
      }
    },
    logFileFault: (path) => {
      try {
        closeSync(openSync(pathBytes(path), "a"));
        return undefined;
      } catch (reason) {
        return systemErrorText(reason);
      }
    },
    isCommand,
    userFault: (words) => {
      const user = parseUserLine(words.slice(1), "resetchannels");
      return user.ok ? undefined : { argument: user.error.rule, reason: user.error.reason };
    },
  };
}

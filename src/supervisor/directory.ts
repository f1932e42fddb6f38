/** Names, limits and a write test for the data directory, shared by `atoll up` and boxes. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The default of --dir. */
export const DIRECTORY = "atoll-data";

export const NODES_MAX = 100;

/** The file that marks a directory of `atoll up` without --join. */
export const RECORD = "atoll-up.json";

/** Creates the directory and writes a test file. Returns the reason when that fails. */
export function probeDisk(directory: string): string | undefined {
  const probe = join(directory, `.atoll-probe-${process.pid}`);
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(probe, Buffer.alloc(4096), { flush: true });
    rmSync(probe);
    return undefined;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return `cannot write to ${directory}: ${WRITE_ERRORS[code ?? ""] ?? message}`;
  }
}

const WRITE_ERRORS: Record<string, string> = {
  EACCES: "permission denied",
  EDQUOT: "the disk quota is exceeded",
  EEXIST: "a file with this name exists",
  ENOSPC: "no space left on the device",
  ENOTDIR: "a part of the path is not a directory",
  EPERM: "operation not permitted",
  EROFS: "the file system is read-only",
};

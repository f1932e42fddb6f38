/** Small file systems in memory, for tests of full and read-only disks. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";

/** Returns the directory; undefined where mounting is not allowed. */
export function mountDisk(bytes: number): string | undefined {
  const directory = mkdtempSync(join(tmpdir(), "atoll-disk-"));
  const mount = ["mount", "-t", "tmpfs", "-o", `size=${bytes}`, "tmpfs", directory];
  if (attempt(() => Bun.spawnSync(mount).success)) return directory;
  rmSync(directory, { recursive: true });
  return undefined;
}

/** "ro" fails while a file is open for writing. */
export function remount(directory: string, option: "ro" | "rw" | `nr_inodes=${number}`): void {
  const { success, stderr } = Bun.spawnSync(["mount", "-o", `remount,${option}`, directory]);
  if (!success) throw new Error(String(stderr));
}

export function unmount(directory: string): void {
  Bun.spawnSync(["umount", "--lazy", directory]);
  rmSync(directory, { recursive: true });
}

const probe = mountDisk(4096);
if (probe !== undefined) unmount(probe);

/** The reason to skip. */
export const missingMount = probe ? undefined : "this user may not mount a tmpfs";

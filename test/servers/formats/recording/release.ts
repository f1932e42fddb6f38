/** The release that `record.ts` runs, and the folders that go into its fixture. */
import { mkdirSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

export const executable = resolve(process.argv[2]!);
export const home = mkdtempSync(join(tmpdir(), "atoll-formats-"));
export const folders: Record<string, string> = {};
/** The databases that each backup has, by its folder. */
export const backups: Record<string, unknown[]> = {};

export function newFolder(name: string): string {
  folders[name] = join(home, name);
  mkdirSync(folders[name]);
  return folders[name];
}

/** Returns the output, or throws. */
export function run(...words: string[]): Promise<string> {
  return Bun.$`${executable} ${words}`.cwd(home).text();
}

/** Saves the server or cluster on `port` into a folder of the fixture. The key, if any, is beside the backup. */
export async function backUp(name: string, port: number, databases: unknown[]): Promise<void> {
  backups[name] = databases;
  const isEncrypted = name.startsWith("encrypted");
  const folder = newFolder(name);
  const keyFile = join(folder, "backup.key");
  if (isEncrypted) await Bun.write(keyFile, await run("secret"));
  const options = ["--name", "shop", "--work-dir", "work"];
  if (isEncrypted) options.push("--key-file", keyFile);
  await run("backup", `127.0.0.1:${port}`, join(folder, "target"), ...options);
}

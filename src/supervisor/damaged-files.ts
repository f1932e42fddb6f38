/**
 * Moves a node's files aside after the node has written a marker file (the "note") to report that they are damaged.
 *
 * Several files cannot be moved atomically, and the node must not start with only some of them: with its old nodes.conf
 * but no data, it would still claim its slots. The marker file is therefore renamed to `MOVING_NOTE` first. While that
 * file exists, each start completes the move before running the node.
 */
import {
  fsyncSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
} from "node:fs";
import { join } from "node:path";
import * as z from "zod/mini";
import { attempt } from "../base/attempt.ts";
import { toByteText } from "../base/bytes/bytes.ts";
import { type DamageNote, damageNoteName } from "../io/files/damage-note.ts";
import { freeRoom, syncDirectory } from "../io/files/disk.ts";
import { withFile } from "../io/files/disk-steps.ts";

export const DAMAGED = "damaged";
export const MOVING_NOTE = `${damageNoteName}.moving`;
/** A new copy needs as much room as the old one, and the disk must not be full afterwards. */
const SPARE_BYTES = 8 * 1024 * 1024;

const noteSchema = z.object({
  reason: z.string(),
  kind: z.enum(["aof", "aof-end", "rdb", "cluster"]),
  file: z.string(),
  clusterFile: z.string(),
  dataFiles: z.array(z.string()),
});

function readNote(directory: string, name: string): DamageNote | undefined {
  const value = attempt(() => JSON.parse(readFileSync(join(directory, name), "utf8")));
  return z.safeParse(noteSchema, value).data;
}

/** Returns undefined unless the node's last start has failed because of its files. */
export function noteIn(directory: string): DamageNote | undefined {
  return readNote(directory, MOVING_NOTE) ?? readNote(directory, damageNoteName);
}

/** Returns a text that changes with the damaged files, or undefined if there are none. */
export function damagePrint(directory: string): string | undefined {
  const note = noteIn(directory);
  if (note === undefined) return undefined;
  const files = attempt(() => statsOf(directory, namesOf(directory, note).flat())) ?? [];
  return files.map(({ ino, size, mtimeMs }) => `${ino} ${size} ${mtimeMs}`).join();
}

/** Must be called before a node starts. Throws the file system's errors. */
export function clearDamage(directory: string): void {
  const note = readNote(directory, MOVING_NOTE);
  if (note !== undefined) finishMove(directory, note);
  else if (noteIn(directory) !== undefined) rmSync(join(directory, damageNoteName));
}

/** Returns false if the files were deleted, for lack of room. Throws the file system's errors. */
export function moveDamaged(directory: string, note: DamageNote): boolean {
  if (readNote(directory, MOVING_NOTE) === undefined) {
    rmSync(join(directory, DAMAGED), { recursive: true, force: true });
    // The server has not synced its note, and an empty one would not complete the move.
    withFile(toByteText(join(directory, damageNoteName)), "r", fsyncSync);
    renameSync(join(directory, damageNoteName), join(directory, MOVING_NOTE));
  }
  return finishMove(directory, note);
}

export function hasRoomToKeep(directory: string, note: DamageNote): boolean {
  const files = statsOf(directory, namesOf(directory, note).flat());
  return freeRoom(directory) >= files.reduce((sum, { size }) => sum + size, SPARE_BYTES);
}

function finishMove(directory: string, note: DamageNote): boolean {
  const sync = (path: string): void => syncDirectory(toByteText(path));
  const kept = join(directory, DAMAGED);
  const groups = namesOf(directory, note);
  const hasRoom = hasRoomToKeep(directory, note);
  if (hasRoom) mkdirSync(kept, { recursive: true });
  else rmSync(kept, { recursive: true, force: true });
  sync(directory);
  for (const names of groups) {
    for (const name of names) {
      rmSync(join(hasRoom ? kept : directory, name), { recursive: true, force: true });
      if (hasRoom) renameSync(join(directory, name), join(kept, name));
    }
    if (hasRoom) sync(kept);
    sync(directory);
  }
  // If this name returned after a power cut, the next start would move the new files.
  rmSync(join(directory, MOVING_NOTE));
  sync(directory);
  return hasRoom;
}

/** Returns the names that exist. nodes.conf comes first, for releases that do not complete a move. */
function namesOf(directory: string, { clusterFile, dataFiles }: DamageNote): string[][] {
  const names = readdirSync(directory).sort();
  return [
    names.filter((name) => name === clusterFile || name.startsWith(`${clusterFile}.`)),
    names.filter((name) => dataFiles.some((each) => [each, `${each}.pending`].includes(name))),
  ];
}

function statsOf(directory: string, names: readonly string[]): Stats[] {
  return names.flatMap((name) => {
    const path = join(directory, name);
    const stats = lstatSync(path);
    return stats.isDirectory() ? statsOf(path, readdirSync(path).sort()) : stats;
  });
}

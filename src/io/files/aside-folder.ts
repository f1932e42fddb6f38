/**
 * Lists and deletes the entries of the folder in which the nodes of a box set aside the writes that they give up. The
 * nodes add entries (`set-aside.ts`), and the box watches them. Both delete spare entries when disk space is short.
 */
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import type { AsideRank } from "../../replication/given-up.ts";

/** The environment variable in which a box tells its nodes the path of the folder. */
export const ASIDE_VARIABLE = "ATOLL_BOX_SET_ASIDE";
/** This file is written last and deleted first, so an entry that has it is complete. */
export const REASON_FILE = "reason.txt";
/** This file holds the number of hours that the box has run since the entry appeared, up to a day. */
export const HOURS_FILE = "hours";
/** The empty files that give an entry its rank. The operator deletes `confirmed` after dealing with those writes. */
export const rankFiles: Readonly<Record<AsideRank, readonly string[]>> = {
  spare: [],
  sole: ["sole"],
  confirmed: ["sole", "confirmed"],
};
/** One incident often causes several synchronizations, so the entries of this many hours count as one generation. */
export const GENERATION_HOURS = 24;

/** This is well above the free space at which a box calls its disk full. */
const spareBytesMin = 16 * 1024 * 1024;
/** Deleting an entry of up to this size would not help a rewrite, so it stays until the disk is nearly full. */
const smallBytesMax = 1024 * 1024;

export interface AsideEntry {
  readonly path: string;
  /** The node's port and the kind of entry, such as `7000-data` or `7000-writes`. */
  readonly series: string;
  readonly number: number;
  readonly isComplete: boolean;
  readonly rank: AsideRank;
}

/** Returns the entries of each series from the oldest to the newest. Other names in the folder are left out. */
export function asideEntries(folder: string): AsideEntry[] {
  const names = existsSync(folder) ? attempt(() => readdirSync(folder)) : undefined;
  const entries = (names ?? []).flatMap((name) => {
    const [, series, number] = /^(\d+-(?:data|writes))-(\d{1,15})$/.exec(name) ?? [];
    if (series === undefined) return [];
    const path = join(folder, name);
    const isComplete = existsSync(join(path, REASON_FILE));
    return {
      path,
      series,
      number: Number(number),
      isComplete,
      rank: isComplete ? rankOf(path) : "spare",
    };
  });
  return entries.sort((one, other) => one.number - other.number);
}

function rankOf(path: string): AsideRank {
  if (existsSync(join(path, "confirmed"))) return "confirmed";
  return existsSync(join(path, "sole")) ? "sole" : "spare";
}

export function hoursOf({ path }: Pick<AsideEntry, "path">): number {
  return Number(attempt(() => readFileSync(join(path, HOURS_FILE), "latin1"))) || 0;
}

/** Returns false if the entry could not be deleted. */
export function removeAside({ path }: Pick<AsideEntry, "path">): boolean {
  attempt(() => rmSync(join(path, REASON_FILE)));
  attempt(() => rmSync(path, { recursive: true, force: true }));
  return !existsSync(path);
}

/**
 * Returns the space that must stay free beside an entry. `memoryBytes` is the size of one node's live data, which its
 * next rewrite writes once. The file that a full synchronization receives is on disk before the entry is made.
 */
export function spareBytesBeside(entryBytes: number, memoryBytes: number): number {
  return spareBytesMin + (entryBytes > smallBytesMax ? memoryBytes : 0);
}

/**
 * Deletes spare entries, the largest first, until enough space is free. Returns a line for the log about each.
 * `memoryBytes` is called with the port of the node that made an entry.
 */
export function makeRoom(
  folder: string,
  memoryBytes: (port: number) => number,
  freeBytes: () => number,
): string[] {
  const isShort = ({ series }: AsideEntry, bytes: number): boolean =>
    freeBytes() < spareBytesBeside(bytes, memoryBytes(Number.parseInt(series, 10)));
  const sized = asideEntries(folder)
    .filter((entry) => entry.rank === "spare" && isShort(entry, Infinity))
    .map((entry) => ({ ...entry, bytes: attempt(() => bytesIn(entry.path)) ?? 0 }));
  const lines: string[] = [];
  for (const entry of sized.sort((one, other) => other.bytes - one.bytes)) {
    if (isShort(entry, entry.bytes) && removeAside(entry))
      lines.push(`Deleted ${entry.path}, because the disk is short of space.`);
  }
  return lines;
}

/** On a node of a site, deletes the spare entries when a write finds the disk full. Returns true if there were any. */
export function dropAllAside(): boolean {
  const folder = process.env[ASIDE_VARIABLE];
  const none = (): number => 0;
  return folder !== undefined && makeRoom(folder, none, none).length > 0;
}

function bytesIn(path: string): number {
  const names = readdirSync(path, { recursive: true, encoding: "utf8" });
  return names.reduce((sum, name) => sum + statSync(join(path, name)).size, 0);
}

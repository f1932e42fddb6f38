/**
 * Opens backups that consist of plain files: a folder written by `atoll cluster backup`, or a single RDB file. Paths
 * are byte strings, with one character per byte.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { array, number, object, optional, record, safeParse, string } from "zod/mini";
import { attempt } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { CheckedFile } from "../io/files/checked-file.ts";
import { pathBytes } from "../io/files/path.ts";
import { systemErrorText } from "../io/system-error.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

/** The RDB file of one primary, and the slots whose keys it holds. */
export interface BackupPart {
  readonly name: string;
  readonly length: number;
  readonly slots: ReadonlySet<number>;
  /** Returns the file from a position on. Each chunk is valid until the next one is read. */
  readonly chunks: (start?: number) => Iterable<Uint8Array>;
}

export function slotsIn(ranges: readonly (readonly number[])[] = [[0, SLOT_COUNT]]): Set<number> {
  const slots = new Set<number>();
  for (const [first = 0, last = first] of ranges)
    for (let slot = Math.max(0, first); slot <= last && slot < SLOT_COUNT; slot++) slots.add(slot);
  return slots;
}

export function isPlainBackup(path: string): boolean {
  return isFile(path) || isFile(`${path}/nodes.json`);
}

export function openBackup(path: string): BackupPart[] {
  return isFile(path) ? [openPart(path, slotsIn())] : openFolder(path);
}

export function openFolder(directory: string): BackupPart[] {
  const folder = directory.replace(/\/+$/, "");
  const path = `${folder}/nodes.json`;
  const node = object({
    name: string(),
    slots: array(array(number())),
    importing: optional(record(string(), string())),
  });
  let json: unknown;
  let names: string[];
  try {
    names = readdirSync(pathBytes(directory), "latin1");
    json = JSON.parse(readFileSync(pathBytes(path), "latin1"));
  } catch (reason) {
    const advice =
      ". Use atoll restore for an RDB file or a target of atoll backup, and atoll cluster import for a running server";
    fail(
      `Cannot read ${path}: ${systemErrorText(reason)}${existsSync(pathBytes(directory)) ? advice : ""}`,
    );
  }
  const nodes =
    safeParse(array(node), json).data ??
    fail(`${path} is not the list of nodes that 'backup' writes`);
  const parts = nodes.flatMap(({ name: id, slots: listed, importing = {} }) => {
    const slots = slotsIn([...listed, ...Object.keys(importing).map((slot) => [Number(slot)])]);
    if (slots.size === 0) return [];
    const found = names.filter((name) => name.endsWith(`-${id}.rdb`));
    if (found.length !== 1)
      fail(`${directory} has ${found.length} RDB files of node ${id}, but exactly one is expected`);
    return openPart(`${folder}/${found[0]}`, slots);
  });
  return parts.length > 0 ? parts : fail(`${path} names no node with slots`);
}

export function openPart(path: string, slots: ReadonlySet<number>): BackupPart {
  const file = CheckedFile.open(path);
  if (typeof file === "string") fail(`Cannot read ${path}: ${file}`);
  return {
    name: fromByteText(path),
    length: file.length,
    slots,
    chunks: (start) => file.chunks(start),
  };
}

function isFile(path: string): boolean {
  return attempt(() => statSync(pathBytes(path)).isFile()) === true;
}

function fail(text: string): never {
  throw new BackupFault(fromByteText(text));
}

export function bytesStep(
  tool: BackupTool,
  title: string,
  parts: readonly BackupPart[],
): (bytes: number) => void {
  const total = parts.reduce((sum, { length }) => sum + length, 0);
  return tool.begin(title, total, "bytes");
}

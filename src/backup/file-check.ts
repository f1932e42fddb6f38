/**
 * Checks and measures the keys of an RDB file in bounded memory. The engine decodes each value, or each part of a large
 * one, and drops it.
 */
import type { Engine } from "../engine/engine.ts";
import type { FileWalk, StoredKey } from "./file-walk.ts";
import { collectYoung, noteGarbage } from "./garbage.ts";
import { Indivisible, type Splitter } from "./large/splitter.ts";
import { splitterOf } from "./large/splitters.ts";
import { RdbDamage, RdbType } from "./rdb/format.ts";

export interface CheckedKey {
  readonly stored: StoredKey;
  /** The memory of the key and its value. */
  readonly bytes: number;
  /** Set if the value is handled in parts. */
  readonly splitter: Splitter | undefined;
}

/** Stands in for a divided value, so that the engine applies its rules for the key, such as the expiry time. */
export function loadPlaceholder(walk: FileWalk, stored: StoredKey): void {
  walk.loadPart(stored, [Uint8Array.of(0)], RdbType.String);
}

/**
 * Returns the keys that a server would load, and those that have expired. The engine's load must have the option
 * `check`.
 */
export function* checkKeys({ rdbReader }: Engine, walk: FileWalk): Generator<CheckedKey> {
  for (const stored of walk.keys()) {
    let { keys, valueBytes } = rdbReader;
    let splitter = stored.isLarge ? splitterOf(stored) : undefined;
    const plainBytes = splitter && loadParts(walk, stored, splitter);
    if (plainBytes === undefined) {
      splitter = undefined;
      ({ keys, valueBytes } = rdbReader);
      walk.load(stored);
    }
    noteGarbage(stored.key.length);
    if (rdbReader.keys === keys) continue;
    const bytes = rdbReader.valueBytes - valueBytes + (plainBytes ?? 0);
    for (const seam of splitter?.seams?.(stored) ?? []) walk.loadPart(stored, seam);
    yield { stored, splitter, bytes };
  }
}

/** Returns the bytes that the engine has not seen, or undefined if the value cannot be divided. */
function loadParts(walk: FileWalk, stored: StoredKey, splitter: Splitter): number | undefined {
  let plainBytes = 0;
  loadPlaceholder(walk, stored);
  try {
    for (const part of splitter.parts(stored)) {
      if (typeof part === "number") plainBytes += part;
      else {
        walk.loadPart(stored, part);
        collectYoung();
      }
    }
    return plainBytes;
  } catch (error) {
    if (error instanceof Indivisible) return undefined;
    throw error instanceof RdbDamage ? walk.damageOf(stored) : error;
  }
}

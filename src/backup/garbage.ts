/**
 * Collects the garbage of backups and restores early. The runtime would let it grow to more than a small box has free.
 */
import { edenGC } from "bun:jsc";

const YOUNG_BYTES_MAX = 1024 * 1024;
/** What handling one key or buffer leaves behind, besides its content. */
const OBJECT_BYTES = 512;
/** Objects that were in use at one collection are only freed by a full one. */
const COLLECTIONS_PER_FULL = 64;

let youngBytes = 0;
let collections = 0;

export function noteGarbage(bytes: number): void {
  youngBytes += bytes + OBJECT_BYTES;
  if (youngBytes >= YOUNG_BYTES_MAX) collectYoung();
}

export function collectYoung(): void {
  youngBytes = 0;
  if (++collections % COLLECTIONS_PER_FULL === 0) Bun.gc(true);
  else edenGC();
}

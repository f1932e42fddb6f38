/** Reads what the append-only files say about themselves, for `recovery.ts`. */
import { wholenessOf } from "../base/hashes/checksums.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";
import { type ReadableFile, reachedPoint } from "./aof-marks.ts";
import { type AofFileEntry, type AofManifest, manifestComment } from "./manifest.ts";
import { lastPosition, type PositionMark } from "./position-marks.ts";
import { hasChangedBytes } from "./position-sums.ts";
import type { QuietLineage, StreamIndex } from "./stream-index.ts";
import { UnverifiedEnd } from "./unverified-end.ts";

export interface LogFolder {
  readonly manifest: AofManifest;
  readonly manifestText: string;
  /** The name of the file that says that the others are void, if there is one. */
  readonly voidName?: string | undefined;
  /** Returns undefined if the file cannot be read. */
  open(entry: AofFileEntry): (ReadableFile & { close(): void }) | undefined;
}

export interface LogFacts {
  /** About how far they reach. Undefined: they have no mark. */
  readonly point: StreamPoint | undefined;
  /** Exactly how far, if they are a record of the stream (`check-marks.ts`). */
  readonly exactPoint: QuietLineage | undefined;
  /** The last mark of the durable mode. */
  readonly position: PositionMark | undefined;
  /** A sentence, if they are not as they were written. A lost end is no such change: nothing shows it. */
  readonly change: string | undefined;
  /** The change is in a file with marks, so that their values may be wrong. */
  readonly hasChangedMarks: boolean;
  /** Some of their commands have failed in the load. */
  readonly lacksWrites?: boolean;
  /** They have other writes than the stream had, because of `redis.set_repl`. */
  readonly isApart?: boolean;
  readonly unverified?: UnverifiedEnd;
}

/** Yields between steps. Without an `index` to fill, check marks are not read; without `isCopy`, those of the durable mode. */
export function* readLogFacts(
  folder: LogFolder,
  index: StreamIndex | undefined,
  isCopy: boolean,
): Generator<void, LogFacts> {
  const { manifest, manifestText, voidName } = folder;
  let change =
    voidName && `${voidName} says that another program has changed the append-only files`;
  if (["cut", "changed"].includes(wholenessOf(manifestText, manifestComment)))
    change ??= "The manifest of the append only file does not match its checksum";
  let point: StreamPoint | undefined;
  let position: PositionMark | undefined;
  let hasChangedMarks = false;
  let lostBytes = 0;
  let frontBytes = lengthOf(folder, manifest.base);
  const lostBaseBytes = (manifest.baseBytes ?? 0) - frontBytes;
  const unverified = new UnverifiedEnd();
  index?.end();
  if (index !== undefined) index.apartFrom = undefined;
  for (const entry of manifest.increments) {
    const file = folder.open(entry);
    if (file === undefined) continue;
    const reached = reachedPoint(file);
    const isIntact =
      index === undefined || file.length === 0 || (yield* index.read(entry.name, file, unverified));
    if (!isIntact || (isCopy && hasChangedBytes(file))) {
      hasChangedMarks = true;
      change ??= `The append only file ${entry.name} does not match its checksum`;
    }
    if (isCopy) position = lastPosition(file) ?? position;
    if (reached !== undefined) {
      const { front, ...rest } = reached;
      point = rest;
      lostBytes =
        front && front.baseSequence === manifest.base?.sequence ? front.bytes - frontBytes : 0;
    }
    frontBytes += file.length;
    file.close();
  }
  lostBytes = Math.max(lostBytes, lostBaseBytes);
  if (lostBytes > 0)
    change = `The earlier append only files have lost ${lostBytes} bytes, so writes are missing`;
  const exactPoint = index?.tail && { ...index.tail };
  const isApart = index?.apartFrom !== undefined;
  return { point, exactPoint, position, change, hasChangedMarks, isApart, unverified };
}

function lengthOf(folder: LogFolder, entry: AofFileEntry | undefined): number {
  const file = entry && folder.open(entry);
  const length = file?.length ?? 0;
  file?.close();
  return length;
}

/**
 * Reads the markers and verifies the checksums in the append-only files. `recovery.ts` uses the results to decide how
 * far the files can be trusted.
 */
import { wholenessOf } from "../base/hashes/checksums.ts";
import type { StreamPoint } from "../base/redis/lineage.ts";
import { type ReadableFile, reachedPoint } from "./aof-markers.ts";
import { type AofFileEntry, type AofManifest, manifestComment } from "./manifest.ts";
import { lastPosition, type PositionMarker, positionPattern } from "./position-markers.ts";
import { changeText, findChange } from "./position-sums.ts";
import type { QuietLineage, StreamIndex } from "./stream-index.ts";
import { UnverifiedEnd } from "./unverified-end.ts";

export interface LogFolder {
  readonly manifest: AofManifest;
  readonly manifestText: string;
  /** The name of the `.void` marker file, if it exists. The marker declares the append-only files invalid. */
  readonly voidName?: string | undefined;
  /** Returns undefined if the file cannot be read. */
  open(entry: AofFileEntry): (ReadableFile & { close(): void }) | undefined;
}

export interface LogFacts {
  /** The approximate replication ID and offset at which the files end. Undefined if they contain no marker. */
  readonly point: StreamPoint | undefined;
  /**
   * The exact point at which the files end. Known only if they mirror the replication stream (see `check-markers.ts`).
   */
  readonly exactPoint: QuietLineage | undefined;
  /** The last position marker (term and offset) that durable mode wrote. */
  readonly position: PositionMarker | undefined;
  /**
   * A message that describes how the files differ from what was written, if they do. A lost tail is not reported here,
   * because the files show no trace of it.
   */
  readonly change: string | undefined;
  /** True if a file that contains markers fails its checksum, so the values in those markers cannot be trusted. */
  readonly hasChangedMarkers: boolean;
  /** True if some commands in the files failed during the load. */
  readonly lacksWrites?: boolean;
  /**
   * True if the files contain different writes than the replication stream did, for example because of
   * `redis.set_repl`.
   */
  readonly isApart?: boolean;
  readonly unverified?: UnverifiedEnd;
}

/**
 * Scans the files, yielding between steps. Check markers are read only if there is an `index` to fill. The position
 * markers of durable mode are read only if `isCopy` is set.
 */
export function* readLogFacts(
  folder: LogFolder,
  index: StreamIndex | undefined,
  isCopy: boolean,
): Generator<void, LogFacts> {
  const { manifest, manifestText, voidName } = folder;
  let change =
    voidName &&
    `The marker file ${voidName} says that another program has changed the append-only files`;
  if (["cut", "changed"].includes(wholenessOf(manifestText, manifestComment)))
    change ??= "The manifest of the append only file does not match its checksum";
  let point: StreamPoint | undefined;
  let position: PositionMarker | undefined;
  let hasChangedMarkers = false;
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
    const span = isCopy ? findChange(file, positionPattern) : undefined;
    if (!isIntact || span !== undefined) {
      hasChangedMarkers = true;
      change ??= span
        ? changeText(entry.name, span)
        : `The append only file ${entry.name} does not match its checksum`;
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
  return { point, exactPoint, position, change, hasChangedMarkers, isApart, unverified };
}

function lengthOf(folder: LogFolder, entry: AofFileEntry | undefined): number {
  const file = entry && folder.open(entry);
  const length = file?.length ?? 0;
  file?.close();
  return length;
}

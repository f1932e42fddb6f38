/**
 * Formats and finds the position markers of durable mode. Before each sync of the append-only file, a marker is
 * appended with the leader's term and the replication offset that the preceding data has reached:
 *
 *   #HELD:<first characters of the node's ID>:<term>:<offset>:<position of this marker in the file> CRLF
 *
 * The marker is synced together with the data, so it never claims more than the file contains. Markers in files that
 * were copied from another node are ignored.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { lastMarker, type ReadableFile } from "./aof-markers.ts";

export interface PositionMarker {
  readonly owner: string;
  readonly term: number;
  readonly offset: number;
}

export const positionPattern = /#HELD:([0-9a-z]{8}):(\d{1,15}):(\d{1,15}):(\d{1,15})\r\n/g;

/**
 * A marker that claims no position. It is appended to a file that has lost synced bytes, whose remaining markers would
 * understate what the node has acknowledged.
 */
export const voidMarker: PositionMarker = { owner: "00000000", term: 0, offset: 0 };

/** A node can move to another shard, where the positions in its files mean nothing. No node ID contains an `s`. */
export function ownerOf(nodeId: string, shard = 0): string {
  if (shard === 0) return nodeId.slice(0, 8);
  return `${nodeId.slice(0, 5)}s${shard.toString(36).padStart(2, "0")}`;
}

export function positionLine({ owner, term, offset }: PositionMarker, at: number): Uint8Array {
  return latin1(`#HELD:${owner}:${term}:${offset}:${at}\r\n`);
}

/** Returns the last position marker in the file, searching back no further than `start`. */
export function lastPosition(file: ReadableFile, start = 0): PositionMarker | undefined {
  const [, owner, term, offset] = lastMarker(file, positionPattern, start) ?? [];
  return owner === undefined ? undefined : { owner, term: Number(term), offset: Number(offset) };
}

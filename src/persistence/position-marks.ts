/**
 * In the durable mode, each sync of an append-only file ends with an annotation that says whose stream the data before it
 * has, and how far:
 *
 *   #HELD:<first characters of the node's ID>:<term>:<offset>:<position of this mark in the file> CRLF
 *
 * It reaches the disk with the data, so it never claims more than the file has. Files of another node claim nothing.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { lastMark, type ReadableFile } from "./aof-marks.ts";

export interface PositionMark {
  readonly owner: string;
  readonly term: number;
  readonly offset: number;
}

export const positionPattern = /#HELD:([0-9a-z]{8}):(\d{1,15}):(\d{1,15}):(\d{1,15})\r\n/g;

/** Ends a file that has lost synced bytes. Its earlier marks would claim less than the node has acknowledged. */
export const voidMark: PositionMark = { owner: "00000000", term: 0, offset: 0 };

export function ownerOf(nodeId: string): string {
  return nodeId.slice(0, 8);
}

export function positionLine({ owner, term, offset }: PositionMark, at: number): Uint8Array {
  return latin1(`#HELD:${owner}:${term}:${offset}:${at}\r\n`);
}

/** Looks no further back than `start`. */
export function lastPosition(file: ReadableFile, start = 0): PositionMark | undefined {
  const [, owner, term, offset] = lastMark(file, positionPattern, start) ?? [];
  return owner === undefined ? undefined : { owner, term: Number(term), offset: Number(offset) };
}

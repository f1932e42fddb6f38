/**
 * Downloads an RDB file from a server with SYNC, as a replica does. The file is either preceded by its length or
 * followed by an end marker.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { shortReplyLimits } from "../base/limits.ts";
import { LineReader } from "../replication/line-reader.ts";
import type { ServerConnection } from "./connection.ts";

const MARK_LENGTH = 40;

/** How the end of the file is found. */
export type RdbEnd = { readonly length: number } | { readonly mark: Buffer };

export async function startSync(
  connection: ServerConnection,
  onFailure: (reason: string) => never,
): Promise<RdbEnd> {
  connection.sendBytes(latin1("SYNC\r\n"));
  const lines = new LineReader(shortReplyLimits.bytesMax);
  let line = "";
  // While the server prepares the file, it sends empty lines.
  while (line === "") {
    const bytes = await connection.bytes();
    const taken = bytes && lines.take(bytes);
    if (typeof taken !== "object") onFailure("Error reading bulk length while SYNCing");
    connection.unread(Buffer.from(taken.rest));
    line = taken.line ?? "";
  }
  if (line.startsWith("-")) onFailure(`SYNC with master failed: ${line}`);
  if (!line.startsWith("$EOF:")) return { length: Number(line.slice(1)) };
  return { mark: Buffer.from(line.slice("$EOF:".length), "latin1") };
}

/** Passes the file on in pieces. Returns its length. */
export async function receiveRdb(
  connection: ServerConnection,
  end: RdbEnd,
  consume: (bytes: Buffer) => void,
  onLost: () => never,
): Promise<number> {
  if ("mark" in end) return receiveUntilMark(connection, end.mark, consume, onLost);
  let missing = end.length;
  while (missing > 0) {
    const bytes = (await connection.bytes()) ?? onLost();
    consume(bytes.subarray(0, missing));
    connection.unread(bytes.subarray(missing));
    missing -= Math.min(missing, bytes.length);
  }
  return end.length;
}

/** The last bytes are held back until it is clear that they are not the mark. Nothing follows the mark. */
async function receiveUntilMark(
  connection: ServerConnection,
  mark: Buffer,
  consume: (bytes: Buffer) => void,
  onLost: () => never,
): Promise<number> {
  let length = 0;
  let tail = Buffer.alloc(0);
  while (!tail.equals(mark)) {
    const bytes = Buffer.concat([tail, (await connection.bytes()) ?? onLost()]);
    const safe = Math.max(0, bytes.length - MARK_LENGTH);
    if (safe > 0) consume(bytes.subarray(0, safe));
    length += safe;
    tail = bytes.subarray(safe);
  }
  return length;
}

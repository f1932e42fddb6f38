/** Creates transcripts of a replica at various stages of synchronizing with its primary. */
import type { TranscriptOptions } from "./transcript.ts";
import { Transcript } from "./transcript.ts";

export const primary = { host: "10.0.0.1", port: 6379 };
export const replid = "a".repeat(40);
export const nextReplid = "b".repeat(40);
export const mark = `${"e".repeat(39)}f`;

/** Returns a replica that waits for the reply to PSYNC. */
export function asking(options: TranscriptOptions = {}): Transcript {
  const replica = new Transcript({ primary, ...options });
  replica.connect(replica.wait(1));
  replica.data("+PONG\r\n");
  replica.data("+OK\r\n+OK\r\n");
  return replica;
}

/** Returns a replica whose data set is at offset 100. */
export function connected(options: TranscriptOptions = {}): Transcript {
  const replica = asking(options);
  replica.data(`+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
  replica.do({ kind: "rdbLoaded", linkId: replica.linkId });
  return replica;
}

/** Returns a command to the primary as its words. Other lines are returned unchanged. */
export function commandOf(line: string): string {
  const match = /^sendPrimary \d+ \*\d+\\r\\n(.*)$/.exec(line);
  if (match === null) return line;
  return (match[1] as string)
    .split("\\r\\n")
    .filter((_, index) => index % 2 === 1)
    .join(" ");
}

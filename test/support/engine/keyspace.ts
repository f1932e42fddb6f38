/** What the tests of the keyspace share. */
import { encode, type Reply, type Session } from "./harness.ts";

/** Runs many commands at once and returns their replies. */
export function batch(session: Session, commands: readonly string[][]): Reply[] {
  session.feed(Buffer.concat(commands.map(encode)));
  return session.replies();
}

/**
 * Runs SCAN to its end and calls `meanwhile` between the calls. Returns every reported key, including repeated ones.
 */
export function scanAll(session: Session, count: number, meanwhile: () => void): string[] {
  const found: string[] = [];
  let cursor = "0";
  let calls = 0;
  do {
    const [next, keys] = session.call("SCAN", cursor, "COUNT", `${count}`) as [string, string[]];
    found.push(...keys);
    cursor = next;
    meanwhile();
    if (++calls > 100_000) throw new Error("SCAN does not end");
  } while (cursor !== "0");
  return found;
}

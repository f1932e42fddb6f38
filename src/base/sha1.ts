import { latin1 } from "./bytes.ts";

/** The digest of a text with one character for each byte, as `redis.sha1hex` and EVALSHA write it. */
export function sha1Hex(text: string): string {
  return Bun.SHA1.hash(latin1(text), "hex");
}

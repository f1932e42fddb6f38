import { latin1 } from "../bytes/bytes.ts";

/** Returns the SHA-1 of the bytes, in hexadecimal digits. */
export function sha1(bytes: Uint8Array): string {
  return Bun.SHA1.hash(bytes, "hex");
}

/** The digest of a text with one character for each byte, as `redis.sha1hex` and EVALSHA write it. */
export function sha1Hex(text: string): string {
  return sha1(latin1(text));
}

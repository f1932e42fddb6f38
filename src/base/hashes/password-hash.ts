import { latin1 } from "../bytes/bytes.ts";

/**
 * Returns the hash of a password, as it appears in ACL GETUSER and in `user` lines. `password` must have one character
 * per byte.
 */
export function passwordHash(password: string): string {
  return Bun.SHA256.hash(latin1(password), "hex");
}

import { latin1 } from "../bytes/bytes.ts";

/** Returns a password as ACL GETUSER and `user` lines have it. It takes one character per byte. */
export function passwordHash(password: string): string {
  return Bun.SHA256.hash(latin1(password), "hex");
}

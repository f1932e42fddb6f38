/**
 * Derives the passwords for clients, nodes and tools from the shared secret. None of them can be used to recover the
 * secret, or to authenticate a sealed link (`sealed.ts`).
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { secretsMax } from "./limits.ts";
import { hex, type Secret, type Secrets } from "./secret.ts";

/** The user as which nodes and boxes log in to nodes. */
export const nodesUser = "atoll-node";

const passwordBytes = 20;
const separator = ".";

/** Returns the password of the user `default`. Give clients that of the last secret. */
export function clientsPassword(secret: Secret): string {
  return hex(secret.derive("password of clients").subarray(0, passwordBytes));
}

/**
 * Returns the password of `nodesUser`. It has a part for each secret, and one right part is enough: so a single AUTH
 * works whichever secret both ends have in common. `site` is the nodes' `cluster-bus-site`, or "".
 */
export function nodesPassword(secrets: Secrets, site: string): string {
  const keys = secrets.map((secret) => secret.derive("password of nodes", latin1(site)));
  return joinPasswords(keys.map((key) => hex(key.subarray(0, passwordBytes))));
}

/** Returns a second password of `nodesUser`, for tools that have the secret but do not know the site. */
export function toolsPassword(secrets: Secrets): string {
  return joinPasswords(
    secrets.map((secret) => hex(secret.derive("password of tools").subarray(0, passwordBytes))),
  );
}

export function joinPasswords(parts: readonly string[]): string {
  return parts.join(separator);
}

/** Undoes `joinPasswords`. One attempt cannot try more guesses than a file has secrets. */
export function passwordParts(password: string): string[] {
  return password.split(separator, secretsMax);
}

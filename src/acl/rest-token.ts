/**
 * Creates and decodes the tokens of ACL RESTTOKEN. A token contains the user name, and the password encrypted with a
 * key derived from the password's hash. Any node that knows the user can therefore recover the password and log in to
 * other nodes with it. No node stores tokens, and a token becomes invalid when its password is removed.
 */
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { hashesOf, hashOf, type User } from "./user.ts";

const prefix = "atoll1.";
const algorithm = "aes-256-gcm";
/** A key encrypts only the one password that it follows from, so a fixed nonce is safe. */
const nonce = new Uint8Array(12);
const tagBytes = 16;
/** Padding to a multiple of this hides the length of a password. */
const blockBytes = 32;

/** A static import would delay every start. */
const ciphers = () => process.getBuiltinModule("node:crypto");

function keyOf(name: string, hash: string): Uint8Array {
  return new Bun.CryptoHasher("sha256", hash).update(latin1(prefix + name)).digest();
}

export function makeRestToken(name: string, password: string): string {
  const length = Math.ceil((password.length + 1) / blockBytes) * blockBytes;
  const cipher = ciphers().createCipheriv(algorithm, keyOf(name, hashOf(password)), nonce);
  const padded = latin1(`${password}\x01`.padEnd(length, "\0"));
  const sealed = Buffer.concat([cipher.update(padded), cipher.final(), cipher.getAuthTag()]);
  return `${prefix}${Buffer.from(latin1(name)).toString("base64url")}.${sealed.toString("base64url")}`;
}

/** Returns the user that a token names; undefined if it is not one of these tokens. */
export function nameInRestToken(token: string): string | undefined {
  if (!token.startsWith(prefix)) return undefined;
  return latin1Text(Buffer.from(token.split(".")[1] as string, "base64url"));
}

/** Returns undefined unless the token was made of one of the user's passwords. */
export function passwordInRestToken(token: string, name: string, user: User): string | undefined {
  const sealed = Buffer.from(token.split(".")[2] ?? "", "base64url");
  for (const hash of hashesOf(user)) {
    const decipher = ciphers().createDecipheriv(algorithm, keyOf(name, hash), nonce);
    const padded = latin1Text(decipher.update(sealed.subarray(0, -tagBytes)));
    const password = padded.slice(0, padded.lastIndexOf("\x01"));
    // The hash is the proof, not the tag: somebody who has only read the hash can make a valid tag.
    if (hashOf(password) === hash && makeRestToken(name, password) === token) return password;
  }
  return undefined;
}

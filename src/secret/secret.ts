/**
 * Represents one shared secret, from which cryptographic keys are derived. The secret's original text is not kept. The
 * derived values must stay the same in all releases, because nodes of different releases share a cluster, and clients
 * store the derived password.
 */
import { latin1 } from "../base/bytes/bytes.ts";
import { secretPrefix } from "../base/text/secret-text.ts";

export const KEY_BYTES = 32;

export class Secret {
  /** Tells secrets apart, and may be shown. */
  readonly fingerprint: string;
  /** Returns true if it has the form that `atoll secret` prints. */
  readonly isGenerated: () => boolean;
  /** A closure, so that nothing which prints an object prints the key. */
  readonly derive: (label: string, salt?: Uint8Array) => Uint8Array;

  constructor(text: string) {
    const key = hkdf(latin1(text), noSalt, "secret");
    const hasPrefix = text.startsWith(secretPrefix);
    this.isGenerated = () => hasPrefix;
    this.derive = (label, salt = noSalt) => hkdf(key, salt, label);
    this.fingerprint = hex(this.derive("fingerprint").subarray(0, 8));
  }
}

export const guessableText =
  "WARNING: The secret is not from 'atoll secret'. Anyone who can connect gets a certificate, and can test guesses of the secret with it.";

/** One or two secrets, in the order of their file: the last is the newest. */
export type Secrets = readonly Secret[];

export function includesSecret(secrets: Secrets, { fingerprint }: Secret): boolean {
  return secrets.some((each) => each.fingerprint === fingerprint);
}

/** Returns a line for a file of secrets. */
export function newSecretText(): string {
  return secretPrefix + hex(randomBytes(KEY_BYTES));
}

export function randomBytes(count: number): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(count));
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

const noSalt = new Uint8Array(0);

function hkdf(key: Uint8Array, salt: Uint8Array, label: string): Uint8Array {
  // A static import would delay the start of every server, also without a secret.
  const { hkdfSync } = process.getBuiltinModule("node:crypto");
  return new Uint8Array(hkdfSync("sha256", key, salt, `atoll ${label}`, KEY_BYTES));
}

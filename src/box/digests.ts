/**
 * Computes short hashes of the users and settings that must be the same on all nodes of a site. Boxes compare these
 * digests, so no password has to leave its box.
 */
import { createHash, createHmac } from "node:crypto";
import { SECRETS_DIGEST } from "../keeper/secret-health.ts";
import { clientsPassword, nodesUser } from "../secret/derived.ts";
import type { Secrets } from "../secret/secret.ts";

/**
 * Directives that must match on all nodes, because clients would notice a difference after a failover. Size limits and
 * the fsync policy are not compared, because they may depend on the machine.
 */
export const COMPARED_DIRECTIVES = [
  "appendonly",
  "cluster-databases",
  "cluster-plain-port",
  "cluster-require-full-coverage",
  "maxmemory-policy",
  "notify-keyspace-events",
];

interface SiteSecrets {
  readonly secrets: Secrets;
  readonly siteId: string;
}

/** Returns the digest by which boxes find one that has missed a change of the secret. */
export function secretsDigest({ secrets, siteId }: SiteSecrets): Record<string, string> {
  return {
    [SECRETS_DIGEST]: secrets.map(({ fingerprint }) => shortHash(siteId, fingerprint)).join(),
  };
}

/** Keeps only 16 bits. That is enough to detect a misconfiguration, but useless for guessing a password. */
function shortHash(siteId: string, text: string): string {
  return createHmac("sha256", siteId).update(text).digest("hex").slice(0, 4);
}

function maskedWords(line: string, masked: readonly string[]): string[] {
  const words = line.split(" ");
  if (!masked.some((word) => line.includes(word))) return words;
  return words.map((word) => (masked.includes(word) ? "#" : word));
}

/**
 * Returns the digests of one node's users and settings. `users` are the lines of ACL LIST, and `settings` the reply to
 * CONFIG GET.
 */
export function digestsOf(
  users: readonly string[],
  settings: readonly string[],
  { secrets, siteId }: SiteSecrets,
): Record<string, string> {
  const digest = (text: string): string => shortHash(siteId, text);
  // Mask the passwords derived from the site's secret, because `secretsDigest` reports a difference in those.
  const derived = secrets.map(
    (secret) => `#${createHash("sha256").update(clientsPassword(secret)).digest("hex")}`,
  );
  const rules = users
    .map((line) => maskedWords(line, derived))
    .filter(([, name]) => name !== nodesUser)
    .map((words) => [...new Set(words)].sort().join(" "));
  const digests: Record<string, string> = {
    "its users or their passwords": digest(rules.sort().join("\n")),
  };
  for (let at = 0; at < settings.length; at += 2) {
    const [name = "", value = ""] = settings.slice(at, at + 2);
    // The plain port's number differs from node to node, so only compare whether there is one.
    if (name === "cluster-plain-port") digests["having a plain port"] = digest(`${value !== "0"}`);
    else digests[name] = digest(value);
  }
  return digests;
}

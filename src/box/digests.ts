/** What must be the same on all nodes of a site, as digests: boxes compare them, and no password leaves its box. */
import { createHash, createHmac } from "node:crypto";
import { clientsPassword, nodesUser } from "../secret/derived.ts";
import type { Secrets } from "../secret/secret.ts";

/** A client notices each of these after a failover. Sizes and the way of syncing may follow the machine. */
export const COMPARED_DIRECTIVES = [
  "appendonly",
  "cluster-databases",
  "cluster-plain-port",
  "cluster-require-full-coverage",
  "maxmemory-policy",
  "notify-keyspace-events",
];

/** `users` are the lines of ACL LIST, and `settings` the reply to CONFIG GET. */
export function digestsOf(
  users: readonly string[],
  settings: readonly string[],
  { secrets, siteId }: { readonly secrets: Secrets; readonly siteId: string },
): Record<string, string> {
  // Sixteen bits show a mistake, and are of no use to somebody who guesses passwords.
  const digest = (text: string): string =>
    createHmac("sha256", siteId).update(text).digest("hex").slice(0, 4);
  // The secret is replaced box by box, and so are the passwords that follow from it.
  const derived = secrets.map(
    (secret) => `#${createHash("sha256").update(clientsPassword(secret)).digest("hex")}`,
  );
  const rules = users
    .map((line) => line.split(" ").map((word) => (derived.includes(word) ? "#" : word)))
    .filter(([, name]) => name !== nodesUser)
    .map((words) => [...new Set(words)].sort().join(" "));
  const digests: Record<string, string> = {
    "its users or their passwords": digest(rules.sort().join("\n")),
  };
  for (let at = 0; at < settings.length; at += 2) {
    const [name = "", value = ""] = settings.slice(at, at + 2);
    // Each node has a port of its own.
    if (name === "cluster-plain-port") digests["having a plain port"] = digest(`${value !== "0"}`);
    else digests[name] = digest(value);
  }
  return digests;
}

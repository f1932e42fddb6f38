/**
 * Parses and formats a site's shared configuration (`ParsedSiteConfig`). It is stored as sorted lines in the syntax of
 * redis.conf, one for each setting and user.
 */
import { describeUser, type User } from "../../acl/user.ts";
import { asArgument, quote, splitArguments } from "../../config/quoting.ts";

/**
 * The directive for a tombstone. It marks a user as deleted even though the local files of some box still define it.
 */
export const DELETED_USER = "deleted-user";

export interface ParsedSiteConfig {
  /** Values as CONFIG GET shows them. */
  readonly settings: Map<string, string>;
  /** The rules of each user; null for a deleted one. */
  readonly users: Map<string, readonly string[] | null>;
}

export function parseSiteConfig(text: string): ParsedSiteConfig {
  const parsed: ParsedSiteConfig = { settings: new Map(), users: new Map() };
  for (const line of text.split("\n")) {
    const words = splitArguments(line) ?? [];
    const directive = words[0];
    const first = words[1] ?? "";
    if (directive === "user") parsed.users.set(first, words.slice(2));
    else if (directive === DELETED_USER) parsed.users.set(first, null);
    else if (directive !== undefined) parsed.settings.set(directive, first);
  }
  return parsed;
}

/** Returns only the settings, without the work of parsing the users. */
export function parseSiteSettings(text: string): ParsedSiteConfig["settings"] {
  return parseSiteConfig(text.replace(/^user .*\n?/gm, "")).settings;
}

/**
 * Formats rows of words as sorted configuration lines. All bytes except printable ASCII are escaped, so that terminals
 * and editors cannot alter them.
 */
export function linesOf(rows: Iterable<readonly string[]>): string[] {
  return Array.from(rows, lineOf).sort();
}

function lineOf(words: readonly string[]): string {
  // One test of all words costs a fraction of a test of each, and few lines need quotes.
  if (!words.includes("") && !/[^!-~]|["']/.test(words.join(""))) return words.join(" ");
  return words.map((word) => (/[^!-~]/.test(word) ? quote(word) : asArgument(word))).join(" ");
}

export function formatSiteConfig({ settings, users }: ParsedSiteConfig): string {
  const rows = [...users].map(([name, rules]) =>
    rules === null ? [DELETED_USER, name] : ["user", name, ...rules],
  );
  return [...linesOf(settings), ...linesOf(rows)].join("\n");
}

/**
 * Returns rules that parse to the same user again. Parsing the line of `default` implies `reset`, which sets
 * `sanitize-payload`, so that flag is added here.
 */
export function rulesOf(name: string, user: User): string[] {
  return describeUser(
    name === "default" ? { payloadFlag: "sanitize-payload", ...user } : user,
  ).split(" ");
}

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
    const [directive, first = "", ...rules] = splitArguments(line) ?? [];
    if (directive === "user") parsed.users.set(first, rules);
    else if (directive === DELETED_USER) parsed.users.set(first, null);
    else if (directive !== undefined) parsed.settings.set(directive, first);
  }
  return parsed;
}

/**
 * Formats rows of words as sorted configuration lines. All bytes except printable ASCII are escaped, so that terminals
 * and editors cannot alter them.
 */
export function linesOf(rows: Iterable<readonly string[]>): string[] {
  return [...rows]
    .map((words) =>
      words.map((word) => (/[^!-~]/.test(word) ? quote(word) : asArgument(word))).join(" "),
    )
    .sort();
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

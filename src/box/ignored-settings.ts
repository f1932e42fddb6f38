/**
 * Finds settings that a site accepts but ignores, so that the box's log and `atoll config apply` can warn about them.
 * They are not rejected, because a box must still start with the files that it had before an upgrade.
 */
import { parseAclFile, parseUserLine, type Users } from "../acl/files.ts";
import { acceptsPassword, isOpen } from "../acl/user.ts";
import type { Configuration } from "../config/configuration.ts";
import { findDirective } from "../config/directives.ts";
import { missingFeatureWarnings } from "../config/unsupported-settings.ts";
import { nodesUser } from "../secret/derived.ts";

const NEEDS_PASSWORD =
  "clients of a site still need its password. " +
  "For local programs that cannot send one, use atoll up --socket-user NAME or --loopback-user NAME";

interface Rule {
  readonly reason: string;
  /** Matches the values of the directive that are ignored. If omitted, all values are ignored. */
  readonly values?: RegExp;
  readonly isOnlyDurable?: boolean;
}

const SYNCS = "a durable site syncs every write, until you run atoll durable --off";
const RULES: Readonly<Record<string, Rule>> = {
  requirepass: { values: /^$/, reason: NEEDS_PASSWORD },
  "protected-mode": { values: /no/, reason: NEEDS_PASSWORD },
  "cluster-migration-barrier": { reason: "in a site, the keeper decides where replicas run" },
  "replica-priority": { reason: "only sentinels use it, and a site holds its own elections" },
  appendfsync: { values: /no|everysec/, reason: SYNCS, isOnlyDurable: true },
  "no-appendfsync-on-rewrite": { values: /yes/, reason: SYNCS, isOnlyDurable: true },
  "replica-read-only": {
    values: /no/,
    reason: "the replicas of a durable site take no writes",
    isOnlyDurable: true,
  },
  "aof-load-corrupt-tail-max-size": {
    values: /[1-9]/,
    reason: "a durable site never cuts off writes that it may have confirmed",
    isOnlyDurable: true,
  },
};

interface SiteTraits {
  readonly isDurable: boolean;
  /** The users of the shared configuration. They are given only when a box's local settings are checked. */
  readonly sharedUsers?: readonly string[];
}

/**
 * Returns one warning for each setting or user that has no effect in a site. `names` lists the directives that the
 * operator has set.
 */
export function ignoredSettings(
  settings: Configuration,
  names: readonly string[],
  { isDurable, sharedUsers = [] }: SiteTraits,
): string[] {
  const lines = [...missingFeatureWarnings(settings)];
  for (const name of new Set(names.flatMap((each) => findDirective(each)?.name ?? []))) {
    const rule = RULES[name];
    if (rule === undefined || (rule.isOnlyDurable && !isDurable)) continue;
    const value = settings.text(name);
    if (rule.values?.test(value) ?? true)
      lines.push(`${name} ${value || '""'} has no effect: ${rule.reason}.`);
  }
  return [...lines, ...ignoredUsers(settings, sharedUsers)];
}

function ignoredUsers(settings: Configuration, sharedUsers: readonly string[]): string[] {
  const users = usersIn(settings);
  const lines = sharedUsers
    .filter((name) => users.has(name))
    .map((name) => `user ${name} has no effect: the shared configuration overrides that user.`);
  if (users.has(nodesUser))
    lines.push(`user ${nodesUser} has no effect: that user is derived from --secret-file.`);
  const defaultUser = users.get("default");
  if (defaultUser !== undefined && isOpen(defaultUser))
    lines.push(`nopass has no effect for the user default: ${NEEDS_PASSWORD}.`);
  const password = settings.get("requirepass");
  const isReplaced =
    sharedUsers.includes("default") ||
    (defaultUser !== undefined && !acceptsPassword(defaultUser, password));
  if (password !== "" && isReplaced)
    lines.push("requirepass has no effect: the rules of the user default replace it.");
  return lines;
}

/**
 * Returns the ACL users that the settings define. Users with invalid rules are skipped, because other checks report
 * them.
 */
function usersIn(settings: Configuration): Users {
  const channels = settings.get("acl-pubsub-default");
  const path = settings.get("aclfile");
  if (path !== "") {
    const file = settings.environment.readFile(path);
    const parsed = parseAclFile(path, file.ok ? file.value : "", channels, () => undefined);
    return parsed.ok ? parsed.value : new Map();
  }
  const users: Users = new Map();
  for (const words of [...settings.fileOnly.includedUsers, ...settings.fileOnly.users]) {
    const user = parseUserLine(words, channels);
    if (user.ok) users.set(words[0] as string, user.value);
  }
  return users;
}

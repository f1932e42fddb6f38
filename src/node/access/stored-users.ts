/** Loads and saves the users of a node: in the ACL file, or in the `user` lines of its configuration. */
import {
  aclFileLines,
  listSlip,
  parseAclFile,
  parseUserLine,
  type Users,
  userLine,
} from "../../acl/files.ts";
import {
  acceptsPassword,
  defaultUser,
  describeUser,
  hashesOf,
  isOpen,
  newUser,
  type User,
} from "../../acl/user.ts";
import type { NodeModules } from "../modules.ts";
import type { AccessControl } from "./access.ts";

type UsersParts = NodeModules & { readonly access: AccessControl };

/**
 * Stands in the ACL file for the password that `default` derives from the secret. No password has this hash, so a
 * server without the secret admits nobody. The real hash would keep working after the secret has been dropped.
 */
const derivedMark = "0".repeat(64);

/** Loads the users at the start. Returns the line for the log if the server must not start. */
export function loadUsersAtStart(node: UsersParts): string | undefined {
  const { configuration, access, log } = node;
  const hasFile = configuration.get("aclfile") !== "";
  const hasLines =
    configuration.fileOnly.users.length + configuration.fileOnly.includedUsers.length > 0;
  if (!hasFile && !hasLines) return undefined;
  if (hasFile && hasLines) {
    return "Users are defined both by 'user' lines and by 'aclfile'. Remove one of the two. Exiting.";
  }
  const errors = hasFile ? loadAclFile(node) : loadUserLines(node);
  if (errors !== undefined) return `Aborting Redis startup because of ACL errors: ${errors}`;
  if (ignoresPassword(node)) return `${passwordIgnored} Exiting.`;
  const password = configuration.get("requirepass");
  if (password !== "" && !acceptsPassword(access.defaultUser, password)) {
    log.warning(
      "WARNING: 'requirepass' has no effect: the rules of the user 'default' replace it.",
    );
  }
  return undefined;
}

const passwordIgnored =
  "'requirepass' is set, but the user 'default' has 'nopass', so clients need no password. " +
  "Remove 'requirepass', or give that user a password.";

function ignoresPassword({ configuration, access }: UsersParts): boolean {
  return configuration.get("requirepass") !== "" && isOpen(access.storedUser("default") as User);
}

function loadUserLines(node: UsersParts): string | undefined {
  const { configuration, log } = node;
  const users: Users = new Map();
  for (const words of [...configuration.fileOnly.includedUsers, ...configuration.fileOnly.users]) {
    const [name = ""] = words;
    const user = parseUserLine(words, configuration.get("acl-pubsub-default"));
    if (!user.ok) {
      const { rule, reason } = user.error;
      return `Error loading ACL rule '${rule}' for the user named '${name}': ${reason}`;
    }
    if (users.has(name))
      log.warning(`The user '${name}' replaces the user of the same name from an included file.`);
    users.set(name, user.value);
    const slip = listSlip(words.slice(1));
    if (slip !== undefined) log.warning(`WARNING: the user '${name}' ${slip}`);
    if (user.value.isEnabled) continue;
    log.notice(
      `The user '${name}' is disabled (there is no 'on' modifier in the user description). ` +
        "Make sure this is not a configuration error.",
    );
  }
  return install(node, users);
}

/** Replaces all users by those of the ACL file. If that fails, returns why, and nothing has changed. */
export function loadAclFile(node: UsersParts): string | undefined {
  const { configuration } = node;
  const path = configuration.get("aclfile");
  const file = configuration.environment.readFile(path);
  if (!file.ok) return `Error loading ACLs, opening file '${path}': ${file.error}`;
  const users = parseAclFile(path, file.value, configuration.get("acl-pubsub-default"), (text) =>
    node.log.warning(text),
  );
  return users.ok ? install(node, users.value) : users.error;
}

function install({ access, configuration, log }: UsersParts, users: Users): string | undefined {
  const usual = defaultUser(configuration.get("requirepass"));
  const user = users.get("default") ?? usual;
  users.set("default", user);
  if (hashesOf(user).join() === derivedMark) {
    if (configuration.get("cluster-secret-users") || !isOpen(usual))
      user.passwords = usual.passwords;
    else
      log.warning(
        "WARNING: nobody can log in as 'default', because its password came from a secret. " +
          "Set 'cluster-secret-users yes' or 'requirepass'.",
      );
  }
  return access.replaceUsers(access.shared.addTo(users))
    ? undefined
    : "Not enough memory for the users";
}

/** Returns false if the file cannot be written; the reason is in the log. */
export function saveAclFile(node: UsersParts): boolean {
  const { configuration, access, log } = node;
  const users = access.shared.takeFrom(access.users());
  const own = users.get("default");
  if (access.secretUsers !== undefined && own?.passwords === "nopass")
    users.set("default", { ...own, passwords: new Set([derivedMark]) });
  const text = `${aclFileLines(users).join("\n")}\n`;
  const failure = node.system.replaceFile(configuration.get("aclfile"), text);
  if (failure !== undefined) log.warning(`Writing ACL file for ACL SAVE: ${failure}`);
  else if (ignoresPassword(node)) log.warning(`The next start will fail: ${passwordIgnored}`);
  return failure === undefined;
}

/** Removes a `requirepass` that ACL SETUSER has switched off. A file with both would stop the next start. */
export function dropIgnoredPassword(node: UsersParts): void {
  if (ignoresPassword(node) && !node.access.shared.has("default"))
    node.configuration.set(["requirepass", ""]);
}

/**
 * Returns the `user` lines for CONFIG REWRITE. Users who are as `requirepass` or an included file define them get none,
 * because the line would override later edits there.
 */
export function userLines({ access, configuration }: UsersParts): string[] {
  const channelDefault = configuration.get("acl-pubsub-default");
  const given: Users = new Map([["default", defaultUser(configuration.get("requirepass"))]]);
  for (const words of configuration.fileOnly.includedUsers) {
    const user = parseUserLine(words, channelDefault);
    if (user.ok) given.set(words[0] as string, user.value);
  }
  const users = access.shared.takeFrom(access.users());
  for (const [name, user] of given) {
    const current = users.get(name);
    // A deleted user must not return from an included file.
    if (current === undefined) users.set(name, newUser(channelDefault));
    else if (describeUser(current) === describeUser(user)) users.delete(name);
  }
  return [...users].map(([name, user]) => userLine(name, user));
}

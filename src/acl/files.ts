/** Users in files: the ACL file (`aclfile`), and the `user` lines of redis.conf. Error texts are those of Redis 7.0. */
import type { Outcome } from "../config/directive.ts";
import { asArgument, trimLine } from "../config/quoting.ts";
import { type ChannelDefault, hasBlanks, ruleFaults } from "./selector.ts";
import { describeUser, newUser, type RuleFault, type User, withRules } from "./user.ts";

export type Users = Map<string, User>;

/** Returns the users of an ACL file, or one text that names each line with an error. */
export function parseAclFile(
  path: string,
  text: string,
  channelDefault: ChannelDefault,
): Outcome<Users, string> {
  const users: Users = new Map();
  const errors: string[] = [];
  for (const [index, line] of text.split("\n").map(trimLine).entries()) {
    if (line === "" || line.startsWith("#")) continue;
    const place = `${path}:${index + 1}`;
    const [keyword, name, ...words] = line.split(" ");
    if (keyword !== "user" || name === undefined) {
      errors.push(`${place} should start with user keyword followed by the username`);
    } else if (hasBlanks(name)) {
      errors.push(`'${place}: username '${name}' contains invalid characters`);
    } else if (users.has(name)) {
      errors.push(`WARNING: Duplicate user '${name}' found on line ${index + 1}`);
    } else {
      const user = withRules(newUser(channelDefault), words.map(trimLine), channelDefault);
      if (user.ok) users.set(name, user.value);
      else errors.push(`${place}: ${faultText(user.error)}`);
    }
  }
  if (errors.length === 0) return { ok: true, value: users };
  errors.push(
    "WARNING: ACL errors detected, no change to the previously active ACL rules was performed",
  );
  return { ok: false, error: errors.join(". ") };
}

/** Only rules about commands are shown. Any other word might be a password. */
function faultText({ rule, reason }: RuleFault): string {
  const isShown = reason === ruleFaults.unknownName;
  return isShown ? `Error in applying operation '${rule}': ${reason}` : reason;
}

/** Returns the lines of ACL LIST, which are those of an ACL file. */
export function aclFileLines(users: Users): string[] {
  return [...users].map(([name, user]) => `user ${name} ${describeUser(user)}`);
}

/** Returns the user of a line of redis.conf, from the words after `user`. */
export function parseUserLine(
  [name = "", ...words]: readonly string[],
  channelDefault: ChannelDefault,
): Outcome<User, RuleFault> {
  if (hasBlanks(name)) {
    return { ok: false, error: { rule: name, reason: "Spaces not allowed in ACL usernames" } };
  }
  const rules = name === "default" ? ["reset", ...words] : words;
  return withRules(newUser(channelDefault), rules, channelDefault);
}

/** Returns the text after `user` in redis.conf. Unlike in an ACL file, quotes have a meaning there. */
export function userLine(name: string, user: User): string {
  const words = [name, ...describeUser(user).split(" ")];
  return words.map(asArgument).join(" ");
}

/** Users in files: the ACL file (`aclfile`), and the `user` lines of redis.conf. Error texts are those of Redis 7.0. */
import { cleanText } from "../base/text/saved-text.ts";
import { typingSlip, withSlip } from "../base/text/typing-slips.ts";
import { failure, type Outcome, success } from "../config/directive.ts";
import { asArgument, trimLine } from "../config/quoting.ts";
import { type ChannelDefault, hasBlanks, ruleFaults } from "./selector.ts";
import { describeUser, newUser, type RuleFault, type User, withRules } from "./user.ts";

export type Users = Map<string, User>;

/**
 * Returns the users of an ACL file, or one text that names each line with an error. `warn` is called for lines that are
 * valid, but probably not what their author meant.
 */
export function parseAclFile(
  path: string,
  saved: string,
  channelDefault: ChannelDefault,
  warn: (text: string) => void = () => {},
): Outcome<Users, string> {
  const users: Users = new Map();
  const errors: string[] = [];
  const lines = cleanText(saved, { hasQuotes: false }).split("\n").map(trimLine);
  for (const [index, line] of lines.entries()) {
    if (line === "" || (line.startsWith("#") && !line.includes("\0"))) continue;
    const read = readLine(line, channelDefault);
    // Quotes have no meaning here, so they hide nothing.
    const unquoted = line.replace(/["']/g, "_");
    if (!read.ok) errors.push(withSlip(read.error(`${path}:${index + 1}`), unquoted));
    else if (users.has(read.value.name)) {
      errors.push(`WARNING: Duplicate user '${read.value.name}' found on line ${index + 1}`);
    } else {
      users.set(read.value.name, read.value.user);
      const slip = read.value.hasTab
        ? tabSlip
        : (typingSlip(unquoted) ?? listSlip(line.split(/[ \t]+/).slice(2)));
      if (slip !== undefined) warn(`WARNING: line ${index + 1} of ${path} ${slip}`);
    }
  }
  if (errors.length + users.size === 0)
    warn(
      `WARNING: ${path} has no users. ` +
        "Only 'default' exists, with all rights, and with no password unless 'requirepass' is set.",
    );
  if (errors.length === 0) return { ok: true, value: users };
  errors.push(
    "WARNING: ACL errors detected, no change to the previously active ACL rules was performed",
  );
  return { ok: false, error: errors.join(". ") };
}

/** Finds patterns that are written as a list, such as `~a:*,~b:*` or `~a:*, ~b:*`. Returns the end of a sentence. */
export function listSlip(rules: readonly string[]): string | undefined {
  const isList = (rule: string): boolean =>
    /^\(?[~%&]/.test(rule) &&
    /[,;|](?:[~&]|%[rw]+~|[+-]@|$)|\*[,;]/i.test(rule.replace(/\\./g, "_"));
  if (!rules.some(isList)) return undefined;
  return "has a comma or a similar sign that is read as part of a pattern. Only spaces separate patterns: ~a:* ~b:*";
}

const tabSlip =
  "has a tab that is read as part of a password, because the text after it is not an ACL rule.";

/** The error is a function of the line's place. `hasTab`: a word contains one. */
type ReadLine = Outcome<{ name: string; user: User; hasTab: boolean }, (place: string) => string>;

/**
 * Any blanks separate words. Redis splits at each single space instead, so that a password may contain a tab and a name
 * may be empty. Lines that need this are read that way.
 */
function readLine(line: string, channelDefault: ChannelDefault): ReadLine {
  const asRedis = (): ReadLine => readWords(line.split(" ").map(trimLine), channelDefault);
  const unnamed = line.startsWith("user  ") ? asRedis() : undefined;
  if (unnamed?.ok) return unnamed;
  const read = readWords(line.split(/[ \t]+/).map(trimLine), channelDefault);
  const withTabs = !read.ok && line.includes("\t") ? asRedis() : undefined;
  return withTabs?.ok ? withTabs : read;
}

function readWords(
  [keyword, name, ...words]: readonly string[],
  channelDefault: ChannelDefault,
): ReadLine {
  if (keyword !== "user" || name === undefined) {
    return failure((place) => `${place} should start with user keyword followed by the username`);
  }
  if (hasBlanks(name)) {
    return failure((place) => `'${place}: username '${name}' contains invalid characters`);
  }
  const user = withRules(newUser(channelDefault), words, channelDefault);
  if (!user.ok) return failure((place) => `${place}: ${faultText(user.error)}`);
  return success({ name, user: user.value, hasTab: words.some((word) => /^>.*\t/.test(word)) });
}

/** Only rules about commands are shown. Any other word might be a password. */
function faultText({ rule, reason }: RuleFault): string {
  // After a no-break space, the word continues with the next rules.
  const [shown] = rule.split(/(?<=[<>])/);
  const isShown = reason === ruleFaults.unknownName;
  return isShown ? `Error in applying operation '${shown}': ${reason}` : reason;
}

/** Returns the lines of ACL LIST, which are those of an ACL file. */
export function aclFileLines(users: Users): string[] {
  return [...users].map(([name, user]) => aclFileLine(name, user));
}

export function aclFileLine(name: string, user: User): string {
  return `user ${name} ${describeUser(user)}`;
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

/**
 * Implements `atoll config set` and `unset`. They change single lines of the shared configuration, and validate the
 * result as `atoll config apply` does.
 */
import { defaultUser } from "../../acl/user.ts";
import { cleanText } from "../../base/text/saved-text.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import { directiveEntries, findDirective } from "../../config/directives.ts";
import { asArgument, splitArguments, trimLine } from "../../config/quoting.ts";
import { boxSettingNames } from "./box-settings.ts";
import { checkSiteConfig } from "./check.ts";
import { formatSiteConfig, linesOf, type ParsedSiteConfig, rulesOf } from "./config.ts";

export interface EditRefusal {
  readonly kind: "refused";
  readonly reason: string;
}

export type LineEdit =
  | {
      readonly kind: "edited";
      readonly text: ParsedSiteConfig;
      readonly warnings: readonly string[];
    }
  | EditRefusal;

/**
 * Setting this directive changes only the client classes that the new line names, so its old value must not be
 * discarded first.
 */
const OUTPUT_LIMITS = "client-output-buffer-limit";

/** In a site, `nopass` gives the user `default` the password that is derived from the secret. */
const KEEP_RULES = "send ACL SETUSER default nopass";

function refused(reason: string): EditRefusal {
  return { kind: "refused", reason };
}

/**
 * Returns the canonical name under which the shared configuration stores a setting. `word` may be an alias, and may be
 * in any case.
 */
export function findSetting(word: string): { kind: "found"; name: string } | EditRefusal {
  const others = ["user", ...boxSettingNames];
  const name = findDirective(word)?.name ?? others.find((each) => each === word.toLowerCase());
  if (name !== undefined) return { kind: "found", name };
  if (/^[\w-]+[\s=:]/.test(word))
    return refused("give the name and the value as separate arguments, without = or :");
  const shown = asArgument(word.replace(/[^\w-].*/s, "..."));
  const advice = didYouMean(word, [...directiveEntries.keys(), ...others]);
  return refused(`there is no setting ${shown}.${advice}`);
}

/** Replaces the whole value of a setting, or all rules of a user. It modifies `config`. */
export function setLine(
  config: ParsedSiteConfig,
  words: readonly string[],
  isDurable: boolean,
): LineEdit {
  const [word = "", ...values] = words;
  const found = findSetting(word);
  if (found.kind === "refused") return found;
  const { name } = found;
  const [first = ""] = values;
  if (name === "user" && values.length < 2)
    return refused("set user needs a name and all rules of that user, each as its own argument");
  if (name === "requirepass" && first === "")
    return refused(
      "a site always has a password. To use the password derived from its secret, " +
        `${restrictsDefault(config) ? KEEP_RULES : "unset requirepass"}`,
    );

  const known = checkedWith(config, [], isDurable);
  const oldDefault = config.users.get("default");
  if (name === "user") config.users.delete(first);
  else if (name === "requirepass") config.users.delete("default");
  else if (name !== OUTPUT_LIMITS) config.settings.delete(name);
  const result = checkedWith(config, linesOf([[name, ...values]]), isDurable);
  if (result.kind === "refused") return result;

  const oldWarnings = known.kind === "edited" ? known.warnings : [];
  const warnings = result.warnings.filter((warning) => !oldWarnings.includes(warning));
  if (name === "requirepass" && oldDefault) {
    // Keep the other ACL rules of the user `default`, because changing its password must not lift its restrictions.
    const hashes = result.text.users.get("default")?.filter(isPasswordRule) ?? [];
    const rules = [...withoutPasswords(oldDefault), ...hashes];
    const line = linesOf([["user", "default", ...rules]]);
    const restricted = checkedWith(config, line, isDurable);
    if (rules.includes("off")) warnings.push("the user default is off, so it still cannot log in");
    return restricted.kind === "edited" ? { ...restricted, warnings } : restricted;
  }
  return { ...result, warnings };
}

/**
 * Removes settings or users from `config`, in place. `words` holds either setting names, or `user`
 * followed by user names.
 */
export function unsetLines(
  config: ParsedSiteConfig,
  words: readonly string[],
  isDurable: boolean,
): LineEdit {
  const areUsers = words[0]?.toLowerCase() === "user";
  const absent: string[] = [];
  const removeUser = (name: string): void => {
    if (config.users.get(name)) config.users.delete(name);
    else absent.push(`user ${asArgument(name)}`);
  };
  if (areUsers && words.length > 1) words.slice(1).forEach(removeUser);
  else
    for (const word of words) {
      const found = findSetting(word);
      if (found.kind === "refused") return found;
      if (found.name === "user") return refused("to remove a user, write unset user NAME");
      if (found.name === "requirepass" && restrictsDefault(config))
        return refused(
          `the user default has rules besides its password. To keep them, ${KEEP_RULES}. ` +
            "To remove them too, unset user default",
        );
      if (found.name === "requirepass") removeUser("default");
      else if (!config.settings.delete(found.name)) absent.push(found.name);
    }
  const result = checkedWith(config, [], isDurable);
  if (result.kind === "refused") return result;
  const warnings = absent.map((name) => `${name} is not in the shared configuration`);
  return { kind: "edited", text: config, warnings };
}

/**
 * Returns a warning if `atoll config set user` with these words leaves the user unable to log in or to run any command.
 * That happens when the operator expects the command to add rules rather than replace them. The first argument is the
 * configuration after the change.
 */
export function lockOuts(
  { users }: ParsedSiteConfig,
  words: readonly string[],
  verb = "set",
): string[] {
  const [word = "", name = "", ...typed] = words;
  if (word.toLowerCase() !== "user" || typed.some((rule) => /^off$/i.test(rule))) return [];
  const inability = inabilityOf(users.get(name) ?? []);
  if (inability === undefined) return [];
  return [
    `${verb} replaces all rules, so the user ${asArgument(name)} could not ${inability}. ` +
      "Give on, a password, keys and commands, or add single rules with ACL SETUSER",
  ];
}

/**
 * Returns the same warning for the first user that works `before`, and that its line in an applied file locks out.
 * `ownUsers` are defined in the files of the boxes. Like the user `default`, they are assumed to work.
 */
export function lockOutsOfFile(
  before: ParsedSiteConfig,
  after: ParsedSiteConfig,
  file: string,
  ownUsers: readonly (string | undefined)[],
): string[] {
  const works = (name: string): boolean =>
    before.users.has(name)
      ? inabilityOf(before.users.get(name) ?? []) === undefined
      : name === "default" || ownUsers.includes(name);
  return cleanText(file)
    .split("\n")
    .map((line) => splitArguments(trimLine(line)) ?? [])
    .filter(([, name = ""]) => works(name))
    .flatMap((words) => lockOuts(after, words, "apply"))
    .slice(0, 1);
}

function inabilityOf(rules: readonly string[]): "log in" | "run any command" | undefined {
  if (!rules.includes("on") || !rules.some(isPasswordRule)) return "log in";
  return rules.some((rule) => /(?:^|[ (])\+/.test(rule)) ? undefined : "run any command";
}

function isPasswordRule(rule: string): boolean {
  return rule === "nopass" || rule.startsWith("#");
}

function withoutPasswords(rules: readonly string[]): string[] {
  return rules.filter((rule) => !isPasswordRule(rule));
}

function restrictsDefault({ users }: ParsedSiteConfig): boolean {
  const usual = rulesOf("default", defaultUser(""));
  return withoutPasswords(users.get("default") ?? usual).join() !== withoutPasswords(usual).join();
}

/**
 * Validates the configuration with `lines` appended. Line numbers are removed from the messages, because the operator
 * did not supply a file.
 */
function checkedWith(
  config: ParsedSiteConfig,
  lines: readonly string[],
  isDurable: boolean,
): LineEdit {
  const checked = checkSiteConfig(["#", formatSiteConfig(config), ...lines].join("\n"), isDurable);
  if (typeof checked === "string") return refused(checked.replace(/^line \d+: /, ""));
  const warnings = checked.warnings.map((each) => each.replace(/line \d+ of the file/, "the line"));
  return { kind: "edited", text: checked, warnings };
}

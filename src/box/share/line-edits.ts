/** `atoll config set` and `unset`. They change single lines of the site's text, and check the result as `apply` does. */
import { defaultUser } from "../../acl/user.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import { directiveEntries, findDirective } from "../../config/directives.ts";
import { asArgument } from "../../config/quoting.ts";
import { boxSettingNames } from "./box-settings.ts";
import { checkText } from "./check.ts";
import { formatText, linesOf, rulesOf, type SiteText } from "./text.ts";

export interface Refusal {
  readonly kind: "refused";
  readonly reason: string;
}

export type LineEdit =
  | { readonly kind: "edited"; readonly text: SiteText; readonly warnings: readonly string[] }
  | Refusal;

/** A line of this directive sets only the classes of clients that it names. */
const OUTPUT_LIMITS = "client-output-buffer-limit";

function refused(reason: string): Refusal {
  return { kind: "refused", reason };
}

/** Resolves an alias or upper case to the name under which the text stores a setting. */
export function findSetting(word: string): { kind: "found"; name: string } | Refusal {
  const others = ["user", ...boxSettingNames];
  const name = findDirective(word)?.name ?? others.find((each) => each === word.toLowerCase());
  if (name !== undefined) return { kind: "found", name };
  if (/^[\w-]+[\s=:]/.test(word))
    return refused("give the name and the value as separate arguments, without = or :");
  const shown = asArgument(word.replace(/[^\w-].*/s, "..."));
  const advice = didYouMean(word, [...directiveEntries.keys(), ...others]);
  return refused(`there is no setting ${shown}.${advice}`);
}

/** Replaces the whole value of a setting, or all rules of a user. It modifies `text`. */
export function setLine(text: SiteText, words: readonly string[], isDurable: boolean): LineEdit {
  const [word = "", ...values] = words;
  const found = findSetting(word);
  if (found.kind === "refused") return found;
  const { name } = found;
  const [first = ""] = values;
  if (name === "user" && values.length < 2)
    return refused("set user needs a name and all rules of that user, each as its own argument");
  if (name === "requirepass" && first === "")
    return refused("a site always has a password. To use that of its secret, unset requirepass");

  const known = checkedWith(text, [], isDurable);
  const oldDefault = text.users.get("default");
  if (name === "user") text.users.delete(first);
  else if (name === "requirepass") text.users.delete("default");
  else if (name !== OUTPUT_LIMITS) text.settings.delete(name);
  const result = checkedWith(text, linesOf([[name, ...values]]), isDurable);
  if (result.kind === "refused") return result;

  const oldWarnings = known.kind === "edited" ? known.warnings : [];
  const warnings = result.warnings.filter((warning) => !oldWarnings.includes(warning));
  if (name === "requirepass" && oldDefault) {
    // A new password must not lift the restrictions of the user.
    const hashes = result.text.users.get("default")?.filter(isPasswordRule) ?? [];
    const rules = [...withoutPasswords(oldDefault), ...hashes];
    const line = linesOf([["user", "default", ...rules]]);
    const restricted = checkedWith(text, line, isDurable);
    if (rules.includes("off")) warnings.push("the user default is off, so it still cannot log in");
    return restricted.kind === "edited" ? { ...restricted, warnings } : restricted;
  }
  return { ...result, warnings };
}

/** `words` are names of settings, or `user` and names of users. It modifies `text`. */
export function unsetLines(text: SiteText, words: readonly string[], isDurable: boolean): LineEdit {
  const areUsers = words[0]?.toLowerCase() === "user";
  const absent: string[] = [];
  const removeUser = (name: string): void => {
    if (text.users.get(name)) text.users.delete(name);
    else absent.push(`user ${asArgument(name)}`);
  };
  if (areUsers && words.length > 1) words.slice(1).forEach(removeUser);
  else
    for (const word of words) {
      const found = findSetting(word);
      if (found.kind === "refused") return found;
      if (found.name === "user") return refused("to remove a user, write unset user NAME");
      if (found.name === "requirepass" && restrictsDefault(text))
        return refused(
          "the user default has rules besides its password. To remove them too, unset user default",
        );
      if (found.name === "requirepass") removeUser("default");
      else if (!text.settings.delete(found.name)) absent.push(found.name);
    }
  const result = checkedWith(text, [], isDurable);
  if (result.kind === "refused") return result;
  const warnings = absent.map((name) => `${name} is not in the shared configuration`);
  return { kind: "edited", text, warnings };
}

/** `text` is the result of `set` with these words. Somebody who expects `set user` to add rules leaves an unusable user. */
export function lockOuts({ users }: SiteText, words: readonly string[]): string[] {
  const [word = "", name = "", ...typed] = words;
  if (word.toLowerCase() !== "user" || typed.some((rule) => /^off$/i.test(rule))) return [];
  const rules = users.get(name) ?? [];
  const canLogIn = rules.includes("on") && rules.some(isPasswordRule);
  if (canLogIn && rules.some((rule) => /(?:^|[ (])\+/.test(rule))) return [];
  return [
    `set replaces all rules, so the user ${asArgument(name)} could not ${canLogIn ? "run any command" : "log in"}. Give on, a password, keys and commands, or add single rules with ACL SETUSER`,
  ];
}

function isPasswordRule(rule: string): boolean {
  return rule === "nopass" || rule.startsWith("#");
}

function withoutPasswords(rules: readonly string[]): string[] {
  return rules.filter((rule) => !isPasswordRule(rule));
}

function restrictsDefault({ users }: SiteText): boolean {
  const usual = rulesOf("default", defaultUser(""));
  return withoutPasswords(users.get("default") ?? usual).join() !== withoutPasswords(usual).join();
}

/** The user has given no file, so the messages must not speak of its lines. */
function checkedWith(text: SiteText, lines: readonly string[], isDurable: boolean): LineEdit {
  const checked = checkText(["#", formatText(text), ...lines].join("\n"), isDurable);
  if (typeof checked === "string") return refused(checked.replace(/^line \d+: /, ""));
  const warnings = checked.warnings.map((each) => each.replace(/line \d+ of the file/, "the line"));
  return { kind: "edited", text: checked, warnings };
}

/** An ACL user: passwords and selectors, the rules that change them, and the rules that describe them. */

import { Permit } from "../../assembly/abi.ts";
import { latin1, untilZero } from "../base/bytes/bytes.ts";
import { globMatch } from "../base/text/glob.ts";
import type { Outcome } from "../config/directive.ts";
import { quote, splitArguments } from "../config/quoting.ts";
import { passwordParts } from "../secret/derived.ts";
import {
  applySelectorRule,
  type ChannelDefault,
  copySelector,
  emptySelector,
  ruleFaults,
  type Selector,
  selectorRules,
} from "./selector.ts";

export interface User {
  isEnabled: boolean;
  /** SHA-256 of each password, in hex. With `nopass`, every password is right. */
  passwords: Set<string> | "nopass";
  /** The passwords follow from secrets. Nodes send one for each of their secrets, and any of them may be right. */
  takesParts?: true;
  /** Only kept for files that Redis reads: Atoll checks the payloads of all users. */
  payloadFlag?: "sanitize-payload" | "skip-sanitize-payload";
  /** A command may run if one selector allows all of it. The first has the rules outside of parentheses. */
  selectors: [Selector, ...Selector[]];
}

export interface RuleFault {
  readonly rule: string;
  /** One of `ruleFaults`. */
  readonly reason: string;
}

/** Returns the error of ACL SETUSER, without its code. */
export function ruleFaultText({ rule, reason }: RuleFault): string {
  return reason === ruleFaults.openParenthesis
    ? `Unmatched parenthesis in acl selector starting at '${untilZero(rule)}'.`
    : `Error in ACL SETUSER modifier '${untilZero(rule)}': ${reason}`;
}

/** Returns a user who is disabled and may do nothing. */
export function newUser(channelDefault: ChannelDefault): User {
  return { isEnabled: false, passwords: new Set(), selectors: [emptySelector(channelDefault)] };
}

/** Returns the user `default` as it is without rules. `password` is `requirepass`. */
export function defaultUser(password: string): User {
  return {
    isEnabled: true,
    passwords: password === "" ? "nopass" : new Set([hashOf(password)]),
    selectors: [{ allCommands: true, commands: new Map(), keys: "all", channels: "all" }],
  };
}

/** Returns a copy of the user with all rules applied, or the first rule that is refused. */
export function withRules(
  original: User,
  words: readonly string[],
  channelDefault: ChannelDefault,
): Outcome<User, RuleFault> {
  const rules = joinSelectors(words);
  if (!rules.ok) return rules;
  const user = copyUser(original);
  for (const rule of rules.value) {
    const reason = applyRule(user, rule, channelDefault);
    if (reason !== undefined) return { ok: false, error: { rule, reason } };
  }
  return { ok: true, value: user };
}

/** Rules never change a selector in parentheses, so the copy shares those. */
function copyUser(user: User): User {
  const { passwords } = user;
  const [root, ...others] = user.selectors;
  return {
    ...user,
    passwords: passwords === "nopass" ? passwords : new Set(passwords),
    selectors: [copySelector(root), ...others],
  };
}

/** Makes one rule of all words from an opening to a closing parenthesis. */
function joinSelectors(words: readonly string[]): Outcome<readonly string[], RuleFault> {
  if (!words.some((word) => word.startsWith("("))) return { ok: true, value: words };
  const rules: string[] = [];
  let open: string[] = [];
  for (const word of words) {
    open.push(word);
    if (open[0]?.startsWith("(") && !word.endsWith(")")) continue;
    rules.push(open.join(" "));
    open = [];
  }
  const [rule] = open;
  if (rule === undefined) return { ok: true, value: rules };
  return { ok: false, error: { rule, reason: ruleFaults.openParenthesis } };
}

function applyRule(user: User, rule: string, channelDefault: ChannelDefault): string | undefined {
  const word = rule.toLowerCase();
  if (word === "on" || word === "off") user.isEnabled = word === "on";
  else if (word === "nopass") user.passwords = "nopass";
  else if (word === "resetpass") user.passwords = new Set();
  else if (word === "sanitize-payload" || word === "skip-sanitize-payload") user.payloadFlag = word;
  else if (word === "clearselectors") user.selectors = [user.selectors[0]];
  else if (word === "reset") {
    Object.assign(user, newUser(channelDefault), { payloadFlag: "sanitize-payload" });
  } else if (/^[><#!]/.test(rule)) return changePasswords(user, rule);
  else if (rule.startsWith("(")) return addSelector(user, rule.slice(1, -1), channelDefault);
  else if (rule !== "") return applySelectorRule(user.selectors[0], rule);
  return undefined;
}

/** `>` adds a password and `<` removes one. `#` and `!` do the same with its hash. */
function changePasswords(user: User, rule: string): string | undefined {
  const hash = /^[><]/.test(rule) ? hashOf(rule.slice(1)) : rule.slice(1);
  if (!/^[0-9a-f]{64}$/.test(hash)) return ruleFaults.badHash;
  if (user.passwords === "nopass") user.passwords = new Set();
  if (/^[>#]/.test(rule)) user.passwords.add(hash);
  else if (!user.passwords.delete(hash)) return ruleFaults.noSuchPassword;
  return undefined;
}

function addSelector(user: User, text: string, channelDefault: ChannelDefault): string | undefined {
  const rules = text.includes("\0") ? undefined : splitArguments(text);
  if (rules === undefined) return ruleFaults.syntax;
  const selector = emptySelector(channelDefault);
  for (const rule of rules) {
    const fault = applySelectorRule(selector, rule);
    if (fault !== undefined) return fault;
  }
  user.selectors.push(selector);
  return undefined;
}

export function hashOf(password: string): string {
  // The runtime takes a text as UTF-8, which saves the copy if it is ASCII.
  return Bun.SHA256.hash(/^[ -~]*$/.test(password) ? password : latin1(password), "hex");
}

/** Returns true if anybody can be this user. */
export function isOpen(user: User): boolean {
  return user.isEnabled && user.passwords === "nopass";
}

/** The duration of this check does not show whether the user exists, nor where two hashes differ. */
export function acceptsPassword(user: User | undefined, password: string): boolean {
  if (user !== undefined && isOpen(user)) return true;
  const parts = user?.takesParts ? passwordParts(password) : [password];
  return parts.some((part) => hasHash(user, hashOf(part)));
}

function hasHash(user: User | undefined, given: string): boolean {
  if (user === undefined || !user.isEnabled) return false;
  for (const hash of user.passwords) {
    let difference = 0;
    for (let at = 0; at < given.length; at++) {
      difference |= hash.charCodeAt(at) ^ given.charCodeAt(at);
    }
    if (difference === 0) return true;
  }
  return false;
}

/** Returns true if the user may listen to this channel. A pattern must be allowed letter by letter. */
export function mayListen(user: User, name: string, isPattern: boolean): boolean {
  return user.selectors.some(({ channels }) => {
    if (channels === "all") return true;
    return isPattern ? channels.has(name) : [...channels].some((each) => globMatch(each, name));
  });
}

/** Returns those of the keys that the user may read; the same array if it may read any key. */
export function readableKeys(user: User, names: readonly string[]): readonly string[] {
  const patterns: string[] = [];
  for (const { keys } of user.selectors) {
    if (keys === "all") return names;
    for (const [pattern, access] of keys) if ((access & Permit.Read) !== 0) patterns.push(pattern);
  }
  return names.filter((name) => patterns.some((pattern) => globMatch(pattern, name)));
}

export function hashesOf({ passwords }: User): string[] {
  return passwords === "nopass" ? [] : [...passwords];
}

export function flagsOf(user: User): string[] {
  const flags = [user.isEnabled ? "on" : "off"];
  if (user.passwords === "nopass") flags.push("nopass");
  if (user.payloadFlag !== undefined) flags.push(user.payloadFlag);
  return flags;
}

/** Returns the rules that create this user again, as ACL LIST shows them. */
export function describeUser(user: User): string {
  const [root, ...others] = user.selectors;
  const quoted = (rule: string): string => (/["']|\)$/.test(rule) ? quote(rule) : rule);
  return [
    ...flagsOf(user),
    ...hashesOf(user).map((hash) => `#${hash}`),
    ...selectorRules(root),
    ...others.map((selector) => `(${selectorRules(selector).map(quoted).join(" ")})`),
  ].join(" ");
}

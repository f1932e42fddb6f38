/**
 * A selector: the commands, keys, channels and databases that one set of ACL rules allows. Source: "ACL" in the Redis
 * documentation. All texts have one code unit per byte.
 */

import { Permit } from "../../assembly/abi.ts";
import { moduleOfGroup } from "../base/redis/built-in-modules.ts";
import { findCategory } from "../commands/flags.ts";
import { originalRow } from "../commands/table.ts";
import { int32Max } from "../config/numbers.ts";
import { counterparts } from "./counterparts.ts";
import { isLaterName } from "./later-names.ts";

/** Why a rule is refused, in the words of Redis. */
export const ruleFaults = {
  syntax: "Syntax error",
  unknownName: "Unknown command or category name in ACL",
  afterAllKeys: afterAll("keys", "patterns"),
  afterAllChannels: afterAll("channels", "channels"),
  argumentOfSubcommand: "Allowing first-arg of a subcommand is not supported",
  noSuchPassword: "The password you are trying to remove from the user does not exist",
  badHash:
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
  openParenthesis: "Unmatched parenthesis in selector definition",
  databaseRange: "The provided database ID is out of range",
} as const;

function afterAll(what: string, list: string): string {
  return (
    `Adding a pattern after the * pattern (or the 'all${what}' flag) is not valid and does not have any ` +
    `effect. Try 'reset${what}' to start with an empty list of ${list}`
  );
}

export interface Selector {
  /** What applies to commands that no rule names: `+@all` or `-@all`. */
  allCommands: boolean;
  /** Whether `get`, `config|get`, `select|0` or `@read` is allowed. Later entries override earlier ones. */
  readonly commands: Map<string, boolean>;
  /** Patterns, with `Permit.Read`, `Permit.Write` or both. */
  keys: Map<string, number> | "all";
  channels: Set<string> | "all";
  /** In ascending order. Absent: all databases. */
  databases?: readonly number[] | undefined;
}

/** The value of `acl-pubsub-default`. */
export type ChannelDefault = "allchannels" | "resetchannels";

export function emptySelector(channelDefault: ChannelDefault): Selector {
  const channels = channelDefault === "allchannels" ? "all" : new Set<string>();
  return { allCommands: false, commands: new Map(), keys: new Map(), channels };
}

export function copySelector(selector: Selector): Selector {
  const { commands, keys, channels } = selector;
  return {
    ...selector,
    commands: new Map(commands),
    keys: keys === "all" ? keys : new Map(keys),
    channels: channels === "all" ? channels : new Set(channels),
  };
}

export function allowsEverything(selector: Selector): boolean {
  const { allCommands, commands, keys, channels, databases } = selector;
  if (databases !== undefined) return false;
  return allCommands && commands.size === 0 && keys === "all" && channels === "all";
}

/** Files separate words by blanks, so names and patterns cannot contain any. */
export function hasBlanks(text: string): boolean {
  return /[ \t-\r\0]/.test(text);
}

/** Changes the selector by one rule. Returns one of `ruleFaults` if the rule is refused. */
export function applySelectorRule(selector: Selector, rule: string): string | undefined {
  // Only ASCII letters are folded. Most rules have no capitals, and a test costs far less than a replacement.
  const word = /[A-Z]/.test(rule)
    ? rule.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
    : rule;
  if (word === "allkeys" || word === "~*") selector.keys = "all";
  else if (word === "resetkeys") selector.keys = new Map();
  else if (word === "allchannels" || word === "&*") selector.channels = "all";
  else if (word === "resetchannels") selector.channels = new Set();
  else if (word === "allcommands" || word === "+@all") resetCommands(selector, true);
  else if (word === "nocommands" || word === "-@all") resetCommands(selector, false);
  else if (/^[~%]/.test(rule)) return addKeys(selector, rule);
  else if (rule.startsWith("&")) return addChannels(selector, rule.slice(1));
  else if (/^[+-]/.test(rule)) return addCommands(selector, word.slice(1), rule[0] === "+");
  else if (word === "alldbs") selector.databases = undefined;
  else if (word === "resetdbs") selector.databases = [];
  else if (word.startsWith("db=")) return setDatabases(selector, word.slice(3).split(","));
  else return ruleFaults.syntax;
  return undefined;
}

/** As in Valkey 9.1, the list replaces the earlier one, and may name databases that this server does not have. */
function setDatabases(selector: Selector, list: readonly string[]): string | undefined {
  if (!list.every((text) => /^[+-]?\d+$/.test(text))) return ruleFaults.syntax;
  const indexes = list.map(Number);
  if (indexes.some((index) => index < 0 || index > int32Max)) return ruleFaults.databaseRange;
  selector.databases = [...new Set(indexes)].sort((left, right) => left - right);
  return undefined;
}

function resetCommands(selector: Selector, isAllowed: boolean): void {
  selector.allCommands = isAllowed;
  selector.commands.clear();
}

function addKeys({ keys }: Selector, rule: string): string | undefined {
  if (keys === "all") return ruleFaults.afterAllKeys;
  const [head, letters = "rw"] = /^(?:~|%(rw|wr|r|w)(?:~|$))/i.exec(rule) ?? [];
  if (head === undefined || hasBlanks(rule)) return ruleFaults.syntax;
  const pattern = rule.slice(head.length);
  const access = (/r/i.test(letters) ? Permit.Read : 0) | (/w/i.test(letters) ? Permit.Write : 0);
  keys.set(pattern, (keys.get(pattern) ?? 0) | access);
  return undefined;
}

function addChannels({ channels }: Selector, pattern: string): string | undefined {
  if (channels === "all") return ruleFaults.afterAllChannels;
  if (hasBlanks(pattern)) return ruleFaults.syntax;
  channels.add(pattern);
  return undefined;
}

function addCommands(
  { commands, allCommands }: Selector,
  name: string,
  isAllowed: boolean,
): string | undefined {
  const fault = nameFault(name, isAllowed);
  if (fault !== undefined) return fault;
  for (const earlier of commands.keys()) {
    const stays = isAllowed && isNamed({ commands }, earlier);
    if (earlier === name || (earlier.startsWith(`${name}|`) && !stays)) commands.delete(earlier);
  }
  commands.set(name, isAllowed);
  // Before the first exception, a rule only repeats `+@all` or `-@all`.
  for (const [first, value] of commands) {
    if (value !== allCommands || isNamed({ commands }, first)) break;
    commands.delete(first);
  }
  return undefined;
}

/** Returns true if a rule allows this one of the `counterparts` by its name. It then does not need the old command. */
export function isNamed({ commands }: Pick<Selector, "commands">, name: string): boolean {
  return counterparts.has(name) && commands.get(name) === true;
}

function nameFault(name: string, isAllowed: boolean): string | undefined {
  if (originalRow(name) !== undefined || isLaterName(name)) return undefined;
  if (name.startsWith("@")) return findCategory(name.slice(1)) ? undefined : ruleFaults.unknownName;
  // What remains is a command with its first argument, such as `select|0`. That can only be allowed.
  const bar = name.lastIndexOf("|");
  const row = isAllowed && bar >= 0 ? originalRow(name.slice(0, bar)) : undefined;
  // A release without a module could not load such a rule for its commands.
  if (row === undefined || moduleOfGroup(row.group) !== undefined) return ruleFaults.unknownName;
  if (row.fullName !== row.name) return ruleFaults.argumentOfSubcommand;
  if (name.endsWith("|")) return ruleFaults.syntax;
  if (row.subcommands.length > 0) return ruleFaults.unknownName;
  return hasBlanks(name) ? ruleFaults.syntax : undefined;
}

// The rules that create a selector again.

export function commandRules({ allCommands, commands }: Selector): string[] {
  const rules = [["@all", allCommands] as const, ...commands];
  return rules.map(([name, isAllowed]) => (isAllowed ? "+" : "-") + name);
}

export function keyRules({ keys }: Selector): string[] {
  if (keys === "all") return ["~*"];
  return [...keys].map(([pattern, access]) => {
    if (access === Permit.Read) return `%R~${pattern}`;
    if (access === Permit.Write) return `%W~${pattern}`;
    // No other pattern may follow `~*`, so a file with both would not load.
    return pattern === "*" && keys.size > 1 ? "%RW~*" : `~${pattern}`;
  });
}

export function channelRules({ channels }: Selector): string[] {
  return channels === "all" ? ["&*"] : [...channels].map((pattern) => `&${pattern}`);
}

/** Returns no rule for all databases, so that Redis can read the user. */
export function databaseRules({ databases }: Selector): string[] {
  if (databases === undefined) return [];
  return [databases.length === 0 ? "resetdbs" : `db=${databases.join(",")}`];
}

export function selectorRules(selector: Selector): string[] {
  const reset = selector.channels === "all" ? [] : ["resetchannels"];
  return [
    ...keyRules(selector),
    ...reset,
    ...channelRules(selector),
    ...databaseRules(selector),
    ...commandRules(selector),
  ];
}

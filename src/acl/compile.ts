/** Turns selectors into the bytes that the engine checks commands with: see `assembly/execution/permissions.ts`. */
import { DatabaseUse, Permit, SelectorFlag, SelectorLayout } from "../../assembly/abi.ts";
import { CommandFlag } from "../../assembly/command-ids.ts";
import { latin1 } from "../base/bytes/bytes.ts";
import { memoize } from "../base/memoize.ts";
import { type Category, findCategory } from "../commands/flags.ts";
import type { KeySpec } from "../commands/key-specs.ts";
import type { CommandRow } from "../commands/row.ts";
import {
  originalRow,
  originalRows,
  rowsInCategory,
  statCount,
  statIndex,
} from "../commands/table.ts";
import { counterparts } from "./counterparts.ts";
import { isLaterName } from "./later-names.ts";
import { isNamed, type Selector } from "./selector.ts";

/** A rule in the engine: its `Permit` bits and its command, and a pattern, a first argument or a database. */
interface Rule {
  readonly permits: number;
  readonly text: string;
}

const ruleHeadBytes = 8;
const endBytes = 4;

export function compileSelectors(selectors: readonly Selector[], userName = ""): Uint8Array {
  const parts = selectors.map(partsOf);
  const nameAt = parts.reduce((sum, { length }) => sum + length, endBytes);
  const bytes = new Uint8Array(nameAt + userName.length + 1);
  bytes.set(latin1(userName), nameAt);
  let at = 0;
  // Not with a DataView: the runtime would move each small array out of its heap for it.
  const writeWord = (value: number): void => {
    for (let shift = 0; shift < 32; shift += 8) bytes[at++] = value >>> shift;
  };
  for (const { length, flags, bitmap, rules } of parts) {
    writeWord(length);
    writeWord(flags);
    bytes.set(bitmap, at);
    at += bitmap.length;
    for (const { permits, text } of rules) {
      writeWord(permits);
      writeWord(text.length);
      for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i);
    }
  }
  return bytes;
}

function partsOf(selector: Selector) {
  const { keys, channels, databases } = selector;
  const { bitmap, firstArguments } = allowedCommands(selector);
  const rules: Rule[] = [];
  let flags = 0;
  if (keys === "all") flags |= SelectorFlag.AllKeys | SelectorFlag.ReadsAllKeys;
  else {
    if ((keys.get("*") ?? 0) & Permit.Read) flags |= SelectorFlag.ReadsAllKeys;
    for (const [pattern, access] of keys) rules.push(patternRule(Permit.Key | access, pattern));
  }
  if (channels === "all") flags |= SelectorFlag.AllChannels;
  else for (const pattern of channels) rules.push(patternRule(Permit.Channel, pattern));
  if (databases !== undefined) flags |= SelectorFlag.SomeDatabases;
  for (const index of databases ?? [])
    rules.push({ permits: Permit.Database, text: String(index) });
  for (const { index, text } of firstArguments) {
    rules.push({ permits: Permit.FirstArgument | (index << 16), text });
  }
  const ruleBytes = rules.reduce((sum, { text }) => sum + ruleHeadBytes + text.length, 0);
  return { length: SelectorLayout.Rules + ruleBytes, flags, bitmap, rules };
}

const bitmapBytes = SelectorLayout.Rules - SelectorLayout.Commands;

/** Applies the rules about commands in their order. */
function allowedCommands({ allCommands, commands }: Selector) {
  const bitmap = new Uint8Array(bitmapBytes).fill(allCommands ? 0xff : 0);
  let firstArguments: { index: number; text: string }[] = [];
  for (const [name, isAllowed] of commands) {
    const target = name.startsWith("@") ? findCategory(name.slice(1)) : originalRow(name);
    if (target !== undefined) {
      const { mask, places } = maskOf(target);
      for (const at of places) {
        const old = bitmap[at] as number;
        const bits = mask[at] as number;
        bitmap[at] = isAllowed ? old | bits : old & ~bits;
      }
      firstArguments = firstArguments.filter(
        ({ index }) => ((mask[index >> 3] as number) & (1 << (index & 7))) === 0,
      );
    } else if (!isLaterName(name)) {
      const [command = "", text = ""] = name.split("|");
      firstArguments.push({ index: statIndex(originalRow(command) as CommandRow), text });
    }
  }
  for (const [name, counterpart] of counterparts) {
    const own = bitOf(name);
    const old = bitOf(counterpart);
    if (((bitmap[old.at] as number) & old.bit) === 0 && !isNamed({ commands }, name))
      bitmap[own.at] = (bitmap[own.at] as number) & ~own.bit;
  }
  return { bitmap, firstArguments };
}

/** Returns whether a selector allows this reading command for every key of every database. */
export function readsEverythingWith(selector: Selector, command: string): boolean {
  const { flags, bitmap } = partsOf(selector);
  const { at, bit } = bitOf(command);
  const scope = flags & (SelectorFlag.ReadsAllKeys | SelectorFlag.SomeDatabases);
  return scope === SelectorFlag.ReadsAllKeys && ((bitmap[at] as number) & bit) !== 0;
}

/** Returns the place of an existing command in a bitmap. */
const bitOf = memoize((name: string): { readonly at: number; readonly bit: number } => {
  const index = statIndex(originalRow(name) as CommandRow);
  return { at: index >> 3, bit: 1 << (index & 7) };
});

/** Returns the bitmap of a category or a command, with their subcommands, and the indexes of its nonzero bytes. */
const maskOf = memoize((target: Category | CommandRow): { mask: Uint8Array; places: number[] } => {
  const mask = new Uint8Array(bitmapBytes);
  const rows = typeof target === "string" ? rowsInCategory(target) : [target];
  for (const index of rows.flatMap((row) => [row, ...row.subcommands]).map(statIndex)) {
    mask[index >> 3] = (mask[index >> 3] as number) | (1 << (index & 7));
  }
  return { mask, places: [...mask.keys()].filter((at) => mask[at] !== 0) };
});

function patternRule(permits: number, text: string): Rule {
  const isPrefix = /^[^*?[\\]+\*$/.test(text);
  return { permits: isPrefix ? permits | Permit.Prefix : permits, text };
}

/**
 * Returns four bytes for each command, by `statIndex`: the `Permit` bits that its first key needs, those for its other
 * keys, its `DatabaseUse`, and an unused one.
 */
export function keyPermits(): Uint8Array {
  const table = new Uint8Array(statCount * 4);
  for (const row of originalRows()) {
    table.set(
      [permitsOf(row.keys[0]), permitsOf(row.keys.at(-1)), databaseUse(row)],
      statIndex(row) * 4,
    );
  }
  return table;
}

/** Commands whose flags and keys do not show which databases they use. */
const databaseUses: ReadonlyMap<string, DatabaseUse> = new Map([
  ["select", DatabaseUse.Arguments],
  ["swapdb", DatabaseUse.Arguments],
  ["flushall", DatabaseUse.All],
  ["cluster|cancelslotmigrations", DatabaseUse.All],
  ["cluster|flushslot", DatabaseUse.All],
  ["cluster|migrateslots", DatabaseUse.All],
  ["cluster|migration", DatabaseUse.All],
  ["cluster|syncslots", DatabaseUse.All],
  ["trimslots", DatabaseUse.All],
  ["cluster|countkeysinslot", DatabaseUse.Selected],
  ["cluster|getkeysinslot", DatabaseUse.Selected],
]);

function databaseUse({ fullName, flags, keys }: CommandRow): DatabaseUse {
  const usesData =
    (flags & (CommandFlag.Write | CommandFlag.ReadOnly)) !== 0 || permitsOf(keys[0]) !== 0;
  return databaseUses.get(fullName) ?? (usesData ? DatabaseUse.Selected : DatabaseUse.None);
}

function permitsOf(spec: KeySpec | undefined): number {
  if (spec === undefined || spec.flags.includes("not_key")) return 0;
  const writes = spec.flags.some((flag) => ["insert", "update", "delete"].includes(flag));
  return (
    Permit.Key | (spec.flags.includes("access") ? Permit.Read : 0) | (writes ? Permit.Write : 0)
  );
}

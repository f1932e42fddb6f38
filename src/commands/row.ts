/**
 * One row of the command table: `RowSource` as written in the files of this folder, and `CommandRow` with everything
 * derived from it.
 */
import { CommandFlag } from "../../assembly/command-ids.ts";
import { type Category, categoriesOf, parseFlags, words } from "./flags.ts";
import { type FoundKey, type KeySpec, type LegacyRange, legacyRange } from "./key-specs.ts";

export interface RowSource {
  /** In lower case. For a subcommand, only its own word. */
  readonly name: string;
  /** The number of arguments, including the command's name. If negative, the minimum. */
  readonly arity: number;
  /** The names in COMMAND INFO, and `may_replicate`, `protected`, `not_queued`, `subscriber`. */
  readonly flags?: string;
  /** ACL categories in addition to those that follow from flags. Undefined: those of the family. */
  readonly categories?: string;
  readonly keys?: readonly KeySpec[];
  /** Returns the flags of the keys for one call, where options decide what the command does (flag `variable_flags`). */
  readonly keyFlags?: (argv: readonly Uint8Array[]) => readonly string[];
  /** Returns the keys that `keys` cannot describe. */
  readonly moreKeys?: (argv: readonly Uint8Array[]) => readonly FoundKey[];
  readonly tips?: string;
  readonly group?: string;
  readonly since: string;
  readonly complexity?: string;
  readonly summary: string;
  /** The Redis version that deprecated the command, and what to use instead (Markdown). */
  readonly deprecated?: readonly [since: string, replacedBy: string];
  /** An internal command that clients do not need. */
  readonly system?: boolean;
  /** Another spelling of a subcommand, which COMMAND LIST names only once. */
  readonly isAlias?: boolean;
  /** Entries of the form `version: what changed`. */
  readonly history?: readonly string[];
  /** The format is described in `syntax.ts`. */
  readonly syntax?: string;
  readonly subcommands?: readonly RowSource[];
  /** The lines of `<COMMAND> HELP`, without the title and the entry for HELP itself. */
  readonly help?: string;
  /** True if the command runs in the host. Undefined: as in the family. */
  readonly host?: boolean;
}

/** All rows have the same shape, and derive only what the start needs: there are hundreds of them. */
export class CommandRow {
  readonly name: string;
  /** `config` or `config|get`. */
  readonly fullName: string;
  readonly arity: number;
  /** The sum of the `CommandFlag` bits, including derived ones. */
  readonly flags: number;
  readonly keys: readonly KeySpec[];
  readonly range: LegacyRange;
  readonly group: string;
  readonly host: boolean;
  readonly subcommands: readonly CommandRow[];

  constructor(
    private readonly defaults: FamilyDefaults,
    /** The row as it is written, with its documentation. */
    readonly source: RowSource,
    parent?: string,
  ) {
    this.name = source.name;
    this.fullName = parent === undefined ? source.name : `${parent}|${source.name}`;
    this.arity = source.arity;
    this.keys = source.keys ?? [];
    this.range = legacyRange(this.keys);
    this.group = source.group ?? defaults.group;
    this.host = source.host ?? defaults.host;
    this.flags = parseFlags(source.flags ?? "");
    if (this.range.movable) this.flags |= CommandFlag.MovableKeys;
    if (this.host) this.flags |= CommandFlag.Host;
    this.subcommands =
      source.subcommands?.map((child) => new CommandRow(defaults, child, source.name)) ?? [];
  }

  /** Returns this top-level row, less these subcommands. */
  without(...names: string[]): CommandRow {
    const subcommands = this.source.subcommands?.filter(({ name }) => !names.includes(name));
    if (subcommands === undefined) return this;
    const entries = new RegExp(`^(?:${names.join("|")}) .*\\n(?: .*\\n)*`, "gim");
    const help = this.source.help?.replace(entries, "") ?? "";
    return new CommandRow(this.defaults, { ...this.source, subcommands, help });
  }

  get categories(): readonly Category[] {
    return categoriesOf(this.source.categories ?? this.defaults.categories, this.flags);
  }

  get tips(): readonly string[] {
    return words(this.source.tips ?? "");
  }
}

/** Defaults for all rows of one file. */
export interface FamilyDefaults {
  readonly group: string;
  readonly categories: string;
  readonly host: boolean;
}

export function family(defaults: FamilyDefaults, sources: readonly RowSource[]): CommandRow[] {
  return sources.map((source) => new CommandRow(defaults, source));
}

/** Returns the row of a HELP subcommand. */
export function helpRow(since: string, categories?: string): RowSource {
  return {
    name: "help",
    arity: 2,
    flags: "loading stale",
    since,
    complexity: "O(1)",
    summary: "Lists the subcommands",
    ...(categories === undefined ? {} : { categories }),
  };
}

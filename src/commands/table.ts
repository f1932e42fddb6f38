/** The command table: all commands that Atoll supports, by name. */

import { Command, CommandFlag, CommandGroup, CommandLimit } from "../../assembly/command-ids.ts";
import { assert } from "../base/assert.ts";
import { latin1, latin1Text } from "../base/bytes/bytes.ts";
import { memoize } from "../base/memoize.ts";
import { aclCommands } from "./acl.ts";
import { bitmapCommands } from "./bitmap.ts";
import { bloomCommands } from "./bloom.ts";
import { clusterCommands } from "./cluster.ts";
import { connectionCommands } from "./connection.ts";
import type { Category } from "./flags.ts";
import { genericCommands } from "./generic.ts";
import { geoCommands } from "./geo.ts";
import { hashCommands } from "./hash.ts";
import { hyperLogLogCommands } from "./hyperloglog.ts";
import { jsonCommands } from "./json.ts";
import { listCommands } from "./list.ts";
import { monitoringCommands } from "./monitoring.ts";
import { pubSubCommands } from "./pubsub.ts";
import { replicationCommands } from "./replication.ts";
import type { CommandRow } from "./row.ts";
import { scriptingCommands } from "./scripting.ts";
import { namesSharedWithSentinel, sentinelCommands } from "./sentinel.ts";
import { serverCommands } from "./server.ts";
import { setCommands } from "./set.ts";
import { sortCommands } from "./sort.ts";
import { sortedSetCommands } from "./sorted-set.ts";
import { streamCommands } from "./stream.ts";
import { stringCommands } from "./string.ts";
import { timeSeriesCommands } from "./time-series.ts";
import { transactionCommands } from "./transactions.ts";

const dataServerRows: readonly CommandRow[] = [
  ...stringCommands,
  ...genericCommands,
  ...listCommands,
  ...setCommands,
  ...sortedSetCommands,
  ...hashCommands,
  ...streamCommands,
  ...pubSubCommands,
  ...bitmapCommands,
  ...hyperLogLogCommands,
  ...geoCommands,
  ...jsonCommands,
  ...timeSeriesCommands,
  ...bloomCommands,
  ...sortCommands,
  ...scriptingCommands,
  ...serverCommands,
  ...monitoringCommands,
  ...connectionCommands,
  ...transactionCommands,
  ...replicationCommands,
  ...clusterCommands,
  ...aclCommands,
];

const allRows = [...dataServerRows, ...sentinelCommands];
const subcommandRows = allRows.flatMap((row) => row.subcommands);
const rowsByName: ReadonlyMap<string, CommandRow> = new Map(allRows.map((row) => [row.name, row]));

/** Finds a row by its full name in lower case, whatever `rename-command` has done. ACL rules use these names. */
export function originalRow(fullName: string): CommandRow | undefined {
  const bar = fullName.indexOf("|");
  if (bar < 0) return rowsByName.get(fullName);
  const container = rowsByName.get(fullName.slice(0, bar));
  return container?.subcommands.find((row) => row.fullName === fullName);
}

/** Returns the top-level rows of a sentinel: those of Redis 7.0, whose version it reports. */
export function sentinelRows(): CommandRow[] {
  const shared = dataServerRows.filter(({ name }) => namesSharedWithSentinel.includes(name));
  return [
    ...shared.map((row) =>
      row.without("capa", "import-source", "no-touch", "restoring", "resttoken", "setinfo"),
    ),
    ...sentinelCommands,
  ];
}

/** Returns the rows of all commands and subcommands, of a data server and of a sentinel. */
export function originalRows(): CommandRow[] {
  return allRows.flatMap((row) => [row, ...row.subcommands]);
}

export const rowsInCategory = memoize((category: Category): readonly CommandRow[] =>
  originalRows().filter((row) => row.categories.includes(category)),
);

/** What the engine needs to know about a command or a subcommand. */
export interface EngineRow {
  readonly group: CommandGroup;
  readonly subcommands: readonly EngineRow[];
  /** The name that clients send, after `rename-command`. */
  readonly name: string;
  readonly arity: number;
  /** The sum of the `CommandFlag` bits. */
  readonly flags: number;
  /** Index of the first key in argv; 0: no keys. */
  readonly firstKey: number;
  /** Index of the last key in argv. A negative one counts from the end. */
  readonly lastKey: number;
  readonly step: number;
  /**
   * The index of its counters in the engine. A top-level command's is its ID; those of subcommands follow after all
   * IDs.
   */
  readonly stat: number;
}

export type Resolved =
  | { readonly row: CommandRow }
  /** The text of the error, without the leading `-`. */
  | { readonly error: Uint8Array };

export class CommandTable {
  /** By the name that clients send, as Latin-1 text: `rename-command` allows any bytes. */
  private readonly byName = new Map<string, CommandRow>();

  /** By `statIndex`. */
  private readonly byIndex: (CommandRow | undefined)[] = [];

  constructor(rows = dataServerRows) {
    for (const row of rows) {
      this.byName.set(row.name, row);
      for (const each of [row, ...row.subcommands]) this.byIndex[statIndex(each)] = each;
    }
  }

  /** Returns the row of a command by its id, or of a subcommand by its `statIndex`. */
  rowOf(index: number): CommandRow | undefined {
    return this.byIndex[index];
  }

  /** Number of top-level commands. */
  get size(): number {
    return this.byName.size;
  }

  /** Top-level rows, in the order of the table. */
  get rows(): readonly CommandRow[] {
    return [...this.byName.values()];
  }

  /**
   * Applies the directive `rename-command`. An empty new name removes the command. Returns Redis's error text, or
   * undefined on success. COMMAND still shows the old name, as in Redis.
   */
  rename(from: string, to: string): string | undefined {
    const row = this.byName.get(from.toLowerCase());
    if (row === undefined) return "No such command in rename-command";
    this.byName.delete(from.toLowerCase());
    if (to === "") return undefined;
    if (this.byName.has(to.toLowerCase())) return "Target command name already exists";
    this.byName.set(to.toLowerCase(), row);
    return undefined;
  }

  /** Finds a row by its full name in upper or lower case: `get`, `CONFIG`, `config|get`. */
  lookup(name: string): CommandRow | undefined {
    if (!name.includes("|")) return this.byName.get(name.toLowerCase());
    const [top = "", sub, ...rest] = name.toLowerCase().split("|");
    const row = this.byName.get(top);
    if (row === undefined) return undefined;
    return rest.length > 0 ? undefined : row.subcommands.find((child) => child.name === sub);
  }

  /**
   * Finds the row that a command line executes. For a command with subcommands, that is the subcommand, or the command
   * itself if it is alone.
   */
  lookupLine(argv: readonly Uint8Array[]): CommandRow | undefined {
    const row = this.byName.get(wordAt(argv, 0));
    if (row === undefined || row.subcommands.length === 0 || argv.length === 1) return row;
    return row.subcommands.find((child) => child.name === wordAt(argv, 1));
  }

  /** Does the same as `lookupLine`, but returns Redis's errors for unknown names and wrong numbers of arguments. */
  resolve(argv: readonly Uint8Array[]): Resolved {
    const row = this.lookupLine(argv);
    if (row !== undefined) {
      if (arityFits(row, argv.length)) return { row };
      return failure(`ERR wrong number of arguments for '${row.fullName}' command`);
    }
    const container = this.byName.get(wordAt(argv, 0));
    if (container === undefined) return failure(unknownCommand(argv));
    const word = latin1Text(argv[1] ?? new Uint8Array()).slice(0, 128);
    const help = `${container.fullName.toUpperCase()} HELP`;
    return failure(`ERR unknown subcommand '${word}'. Try ${help}.`);
  }

  /** Returns one row per top-level command, for the engine's own table. */
  engineRows(): EngineRow[] {
    return Array.from(this.byName, ([name, row]) => engineRow(name, row));
  }
}

const engineGroups: Readonly<Record<string, CommandGroup>> = {
  list: CommandGroup.List,
  hash: CommandGroup.Hash,
  set: CommandGroup.Set,
  "sorted-set": CommandGroup.SortedSet,
  geo: CommandGroup.Geo,
  stream: CommandGroup.Stream,
  bitmap: CommandGroup.Bitmap,
  hyperloglog: CommandGroup.HyperLogLog,
  json: CommandGroup.Json,
  timeseries: CommandGroup.TimeSeries,
  bf: CommandGroup.Bloom,
};

/** Commands without Redis's flag `fast` that take about a microsecond, unless their reply or their value is large. */
const quickNames: ReadonlySet<string> = new Set(
  (
    "set setex psetex setrange getrange substr mset msetnx setbit del rename object randomkey " +
    "blpop brpop lmove blmove rpoplpush brpoplpush xread geodist geohash geopos exec " +
    "lrange lindex hgetall hkeys hvals smembers xrange xrevrange zrange zrevrange " +
    "zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex ts.add ts.incrby ts.decrby " +
    "bf.add bf.exists"
  ).split(" "),
);

const dataFlags = CommandFlag.Write | CommandFlag.ReadOnly | CommandFlag.MayReplicate;
/** Commands without these flags whose replies may show a write. */
const otherDataNames =
  /^(?:eval|fcall|exec$|clusterscan$|function\|(?:list|dump)$|cluster\|(?:\w+keysinslot|slot-stats)$)/;

function engineRow(name: string, row: CommandRow): EngineRow {
  const isHeavy = (row.flags & CommandFlag.Fast) === 0 && !quickNames.has(row.name);
  const usesData = (row.flags & dataFlags) !== 0 || otherDataNames.test(row.fullName);
  const flags =
    row.flags | (isHeavy ? CommandFlag.Heavy : 0) | (usesData ? CommandFlag.UsesData : 0);
  const { first: firstKey, last: lastKey, step } = row.range;
  const group = engineGroups[row.group] ?? CommandGroup.Other;
  const subcommands = row.subcommands.map((child) => engineRow(child.name, child));
  const stat = statIndex(row);
  return { name, arity: row.arity, flags, firstKey, lastKey, step, stat, group, subcommands };
}

/** Returns the `Command` member of a top-level command, by its original name. */
export function commandId(name: string): Command {
  const id = idsByName.get(name.replace(/[-.]/g, ""));
  assert(id !== undefined, `command "${name}" has no id in assembly/command-ids.ts`);
  return id;
}

const idsByName = new Map<string | undefined, Command>();
for (let id = 0; id < Command.Count; id++) idsByName.set(Command[id]?.toLowerCase(), id);

/** Returns the index of the row's counters in the engine. */
export function statIndex(row: CommandRow): number {
  const index = statIndexes.get(row.fullName);
  assert(index !== undefined, "every row is counted");
  return index;
}

const statIndexes = new Map<string, number>();
for (const row of allRows) statIndexes.set(row.fullName, commandId(row.name));
subcommandRows.forEach((row, index) => {
  statIndexes.set(row.fullName, Command.Count + index);
});

/** The number of commands and subcommands that the engine counts. */
export const statCount = Command.Count + subcommandRows.length;
assert(
  statCount <= CommandLimit.Rows,
  `${statCount} commands and subcommands exceed CommandLimit.Rows in assembly/command-ids.ts`,
);

export function arityFits(row: CommandRow, count: number): boolean {
  return row.arity < 0 ? count >= -row.arity : count === row.arity;
}

function wordAt(argv: readonly Uint8Array[], at: number): string {
  return latin1Text(argv[at] ?? new Uint8Array()).toLowerCase();
}

function failure(text: string): Resolved {
  return { error: latin1(text) };
}

/**
 * Returns Redis's error for an unknown command: the name, then as many arguments as fit into about 128 bytes
 * (processCommand in server.c).
 */
function unknownCommand(argv: readonly Uint8Array[]): string {
  let shown = "";
  for (const argument of argv.slice(1)) {
    if (shown.length >= 128) break;
    shown += `'${latin1Text(argument).slice(0, 128 - shown.length)}' `;
  }
  const name = latin1Text(argv[0] ?? new Uint8Array()).slice(0, 128);
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

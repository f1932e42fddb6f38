/** Where each command of a plain client runs when there are several shards. */

import { CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { findKeys } from "../../commands/key-specs.ts";
import type { CommandRow } from "../../commands/row.ts";
import { arityFits, type CommandTable } from "../../commands/table.ts";
import type { Request } from "./request.ts";

export enum Place {
  /** Runs locally. Used for commands about the connection, pub/sub channels, or this node. */
  Home = 0,
  /** Runs on the node that owns the command's keys, or on any primary if it has no keys. */
  Owner = 1,
  /**
   * Like `Owner`, but waits for the client's earlier commands on other shards, because a script may notify other
   * clients of their results.
   */
  Script = 2,
  /** Like `Owner`, but runs alone, because the command may block. */
  Blocking = 3,
  /** Is split into parts, each of which runs on the node that owns its keys. */
  Split = 4,
  /** Runs on all shards. */
  Spanning = 5,
  /** Commands that affect transaction state: EXEC, DISCARD, WATCH, UNWATCH and RESET. */
  Transaction = 6,
  /** Runs locally, after any subscriptions that it needs on other nodes have been set up. */
  Subscription = 7,
  /** Is rejected, because the command would treat one shard as the whole data set, or would expose the cluster. */
  Refused = 8,
}

export interface Rule {
  readonly row: CommandRow;
  readonly place: Place;
  readonly writes: boolean;
}

const places: readonly (readonly [Place, string])[] = [
  [Place.Owner, "function|list function|dump function|stats"],
  [Place.Script, "eval eval_ro evalsha evalsha_ro fcall fcall_ro"],
  // JSON.MSET is not split, because it must change all keys or none. The owner rejects it if its keys span slots.
  [Place.Split, "mget json.mget mset del unlink exists touch ts.madd"],
  [
    Place.Spanning,
    "scan keys dbsize randomkey flushall flushdb wait waitaof script|load script|exists script|flush " +
      "script|kill function|load function|delete function|flush function|restore function|kill",
  ],
  [Place.Transaction, "exec discard watch unwatch reset"],
  [Place.Subscription, "subscribe psubscribe ssubscribe sunsubscribe"],
  [Place.Refused, "sync psync replconf swapdb trimslots"],
  [Place.Home, "clusterscan"],
];

function ruleOf(row: CommandRow): Rule {
  const named = places.find(([, names]) => names.split(" ").includes(row.fullName));
  const keyed = (row.flags & CommandFlag.Blocking) === 0 ? Place.Owner : Place.Blocking;
  const place = named?.[0] ?? (row.keys.length === 0 ? Place.Home : keyed);
  // A read-only command never counts as a write. PFCOUNT, for example, may replicate, but is safe to repeat.
  const reads = (row.flags & CommandFlag.ReadOnly) !== 0;
  const mayWrite = (row.flags & (CommandFlag.Write | CommandFlag.MayReplicate)) !== 0;
  return { row, place, writes: mayWrite && !reads };
}

/** Maximum number of command name spellings (such as `GET` and `get`) in the lookup cache. */
const spellingsMax = 1024;

export class Rules {
  /** False if MULTI or EXEC is renamed. */
  readonly hasTransactions: boolean;
  private readonly byRow = new Map<CommandRow, Rule>();
  /** Cache of rules, keyed by a hash of the command name's raw bytes, so that a cache hit allocates no string. */
  private readonly bySpelling = new Map<number, { name: Uint8Array; rule: Rule }>();

  constructor(private readonly commands: CommandTable) {
    this.hasTransactions = ["multi", "exec"].every(
      (name) => commands.lookupLine([latin1(name)])?.name === name,
    );
  }

  /** Returns the routing rule for the request, or undefined for an unknown command or a wrong number of arguments. */
  of(request: Request): Rule | undefined {
    const { bytes } = request;
    const start = request.startOf(0);
    const length = request.endOf(0) - start;
    let hash = length;
    for (let at = 0; at < length && at < 16; at++)
      hash = (hash * 31 + (bytes[start + at] as number)) & 0xffffff;
    const known = this.bySpelling.get(hash);
    let isSame = known?.name.length === length;
    for (let at = 0; isSame && at < length; at++) isSame = known?.name[at] === bytes[start + at];
    const rule = isSame ? known?.rule : this.find(request, hash);
    return rule !== undefined && arityFits(rule.row, request.count) ? rule : undefined;
  }

  private find(request: Request, hash: number): Rule | undefined {
    const name = request.word(0);
    const row = this.commands.lookupLine(request.count > 1 ? [name, request.word(1)] : [name]);
    if (row === undefined) return undefined;
    const rule = this.byRow.get(row) ?? ruleOf(row);
    this.byRow.set(row, rule);
    if (row.name !== row.fullName || row.subcommands.length > 0) return rule;
    if (this.bySpelling.size >= spellingsMax) this.bySpelling.clear();
    this.bySpelling.set(hash, { name: name.slice(), rule });
    return rule;
  }
}

/** Returns the indexes of the command's keys. */
export function keysOf({ row }: Rule, request: Request): number[] {
  const words = request.words();
  const found = [...(findKeys(row.keys, words) ?? []), ...(row.source.moreKeys?.(words) ?? [])];
  return found.map(({ at }) => at);
}

/** Returns the index of the command's first key, or 0. The owner checks that the others are in the same slot. */
export function firstKeyOf(rule: Rule, request: Request): number {
  const { row, place } = rule;
  const { first } = row.range;
  if (place === Place.Script) return request.count > 3 && request.text(2) !== "0" ? 3 : 0;
  if (first > 0 && row.name !== "migrate") return first < request.count ? first : 0;
  // With the KEYS option, the single-key argument of MIGRATE is an empty string, so use the last key.
  const keys = keysOf(rule, request);
  return (row.name === "migrate" ? keys.at(-1) : keys[0]) ?? 0;
}

/**
 * Returns true for an MSETEX whose keys span slots. The proxy must detect this itself, because Valkey 9.1 does not, and
 * would store keys that belong to other nodes.
 */
export function crossesUnnoticed(rule: Rule, request: Request): boolean {
  if (rule.row.name !== "msetex") return false;
  return new Set(keysOf(rule, request).map((at) => request.slotOf(at))).size > 1;
}

/** Where each command of a plain client runs when there are several shards. */

import { CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { findKeys } from "../../commands/key-specs.ts";
import type { CommandRow } from "../../commands/row.ts";
import { arityFits, type CommandTable } from "../../commands/table.ts";
import type { Request } from "./request.ts";

export enum Place {
  /** This node's own client: commands about the connection, channels, or this node. */
  Home = 0,
  /** The owner of its keys; without keys, any primary. */
  Owner = 1,
  /** The same, after the client's earlier commands on other shards: a script may tell others of their results. */
  Script = 2,
  /** The same, over a link of the client's own. */
  Blocking = 3,
  /** The owner of each key. */
  Split = 4,
  /** All shards. */
  Spanning = 5,
  /** MULTI, EXEC, WATCH and their like. */
  Transaction = 6,
  /** Home, after the subscriptions on other nodes that it needs. */
  Subscription = 7,
  /** It would show one shard as if it were all, or a cluster. */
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
  // Not JSON.MSET: it changes all keys or none, so the owner refuses keys of several slots.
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
  // PFCOUNT may replicate, but can be repeated.
  const reads = (row.flags & CommandFlag.ReadOnly) !== 0;
  const mayWrite = (row.flags & (CommandFlag.Write | CommandFlag.MayReplicate)) !== 0;
  return { row, place, writes: mayWrite && !reads };
}

/** Spellings of names that are remembered. */
const spellingsMax = 1024;

export class Rules {
  /** False if MULTI or EXEC is renamed. */
  readonly hasTransactions: boolean;
  private readonly byRow = new Map<CommandRow, Rule>();
  /** By a hash of the name as it was sent, so that a known name needs no string. */
  private readonly bySpelling = new Map<number, { name: Uint8Array; rule: Rule }>();

  constructor(private readonly commands: CommandTable) {
    this.hasTransactions = ["multi", "exec"].every(
      (name) => commands.lookupLine([latin1(name)])?.name === name,
    );
  }

  /** Returns undefined for an unknown command, or a wrong number of arguments. */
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
  // With KEYS, MIGRATE has an empty text in the place of its one key.
  const keys = keysOf(rule, request);
  return (row.name === "migrate" ? keys.at(-1) : keys[0]) ?? 0;
}

/** Valkey 9.1 does not check the slots of MSETEX, and would store keys that belong to other nodes. */
export function crossesUnnoticed(rule: Rule, request: Request): boolean {
  if (rule.row.name !== "msetex") return false;
  return new Set(keysOf(rule, request).map((at) => request.slotOf(at))).size > 1;
}

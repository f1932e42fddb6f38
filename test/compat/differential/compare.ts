/** Compares replies. They must have equal bytes, except for parts that depend on time, chance or order. */
import { samePayload } from "./dump.ts";
import { distancesKey } from "./geo.ts";
import { sameClaims, sameInfo, samePending } from "./moments.ts";
import { nameOf, showText } from "./step.ts";
import type { Tolerance } from "./tolerance.ts";
import { bulkOf, itemsOf } from "./wire.ts";

/** Commands that are queued in a transaction. Their replies are part of EXEC's reply. */
type Queue = (readonly string[])[];

interface Texts {
  readonly real: string;
  readonly atoll: string;
}

/**
 * Follows the transactions of one connection, so that each reply inside EXEC's is compared by the rule for its command.
 */
export class Comparer {
  private queue: Queue = [];

  constructor(private readonly tolerance: Tolerance) {}

  /** Returns the replies as texts if they differ; of a transaction, the first two that differ. */
  difference(args: readonly string[], real: Buffer, atoll: Buffer): Texts | undefined {
    const name = nameOf(args);
    const queued = real.length === 9 && real.toString("latin1") === "+QUEUED\r\n";
    const queue = this.queue;
    if (queued) this.queue.push(args);
    else if (endsTransaction(name, real)) this.queue = [];
    if (real.equals(atoll)) return undefined;
    if (queued) return textsOf(real, atoll);
    const [left, right] = name === "exec" ? [itemsOf(real), itemsOf(atoll)] : [];
    if (left?.length === queue.length && right?.length === queue.length) {
      return this.firstDifference(queue, left, right);
    }
    return this.tolerance.accepts(args, real, atoll, same) ? undefined : textsOf(real, atoll);
  }

  private firstDifference(queue: Queue, left: Buffer[], right: Buffer[]): Texts | undefined {
    for (const [at, args] of queue.entries()) {
      const one = left[at] as Buffer;
      const other = right[at] as Buffer;
      if (!this.tolerance.accepts(args, one, other, sameInTransaction)) {
        return textsOf(one, other, `for ${showText(args.join(" "))}: `);
      }
    }
    return undefined;
  }
}

function sameInTransaction(args: readonly string[], real: Buffer, atoll: Buffer): boolean {
  return same(args, real, atoll) || sameButReferences(args, real, atoll);
}

function textsOf(real: Buffer, atoll: Buffer, prefix = ""): Texts {
  return { real: prefix + real.toString("latin1"), atoll: prefix + atoll.toString("latin1") };
}

/** Returns whether the command starts or ends a transaction. MULTI inside MULTI is refused and does neither. */
function endsTransaction(name: string, reply: Buffer): boolean {
  return (
    ["exec", "discard", "reset", "quit"].includes(name) || (name === "multi" && reply[0] !== MINUS)
  );
}

/** Returns whether replies with different bytes are equivalent for this command. */
function same(args: readonly string[], real: Buffer, atoll: Buffer): boolean {
  if (real[0] !== atoll[0]) return false;
  const name = nameOf(args);
  const sub = (args[1] ?? "").toLowerCase();
  switch (name) {
    case "ttl":
    case "expiretime":
      return near(real, atoll, 20);
    case "pttl":
    case "pexpiretime":
      // On a busy machine, the commands before this one in a transaction may take seconds.
      return near(real, atoll, 20_000);
    case "httl":
    case "hexpiretime":
      return allNear(real, atoll, 20);
    case "hpttl":
    case "hpexpiretime":
      return allNear(real, atoll, 20_000);
    case "xreadgroup":
      return args.some((arg) => /^claim$/i.test(arg)) && sameClaims(args, real, atoll);
    case "keys":
    case "smembers":
    case "sinter":
    case "sunion":
    case "sdiff":
    case "spop":
    case "hkeys":
    case "hvals":
      return sameItems(real, atoll);
    case "sort":
    case "sort_ro":
      return sameButTies(args, real, atoll);
    case "hgetall":
      return samePairs(real, atoll);
    case "srandmember":
    case "hrandfield":
      return sameShape(real, atoll);
    case "sscan":
    case "hscan":
      return real[0] !== MINUS && (args[2] !== "0" || sameScan(real, atoll));
    case "clusterscan":
      return isLastScan(real) && isLastScan(atoll) && sameScan(real, atoll);
    case "zrandmember":
      return sameChoice(real, atoll);
    case "zscan":
      return sameNumbers(sortedText(real), sortedText(atoll));
    case "scan":
    case "time":
      return real[0] !== MINUS;
    case "randomkey":
      // Which key is returned is random. Whether there is one is not.
      return real[0] !== MINUS && real[1] !== MINUS && atoll[1] !== MINUS;
    case "memory":
      return sub === "usage" && real[0] === COLON;
    case "dump": {
      const one = bulkOf(real);
      const other = bulkOf(atoll);
      return one !== undefined && other !== undefined && samePayload(one, other);
    }
    case "lastsave":
      return near(real, atoll, 60);
    case "object":
      if (sub === "refcount") return sameReferences(real, atoll);
      // In Redis, a small integer that INCR creates has the idle time of the shared object, which may be as old as the
      // server.
      return sub === "idletime" && near(real, atoll, 2000);
    case "client":
      if (sub === "id") return real[0] === COLON;
      return (sub === "list" || sub === "info") && fields(real) === fields(atoll);
    case "debug":
      return (
        sub === "object" &&
        plain(real).replace(/refcount:1 /, COPIED) === plain(atoll).replace(/refcount:1 /, COPIED)
      );
    case "config":
      return sub === "get" && samePairs(real, atoll);
    case "xpending":
      return samePending(real, atoll);
    case "xinfo":
      return sameInfo(real, atoll);
    case "wait":
      return near(real, atoll, 1);
    case "role":
      // Offsets count bytes, and the servers do not write every command in the same form.
      return withoutNumbers(real) === withoutNumbers(atoll);
    case "cluster":
      return sameCluster(sub, real, atoll);
    case "hello":
      return plain(real) === plain(atoll);
    default: {
      // Runs with several shards change the hash tag.
      const digits = args[1]?.slice(3) === distancesKey.slice(3) ? DISTANCE_DIGITS : undefined;
      const one = real.toString("latin1");
      const other = atoll.toString("latin1");
      return isSortedSet(name) && sameNumbers(one, other, digits);
    }
  }
}

/** Returns whether both replies have the same number of items. Which ones they are is random. */
function sameChoice(real: Buffer, atoll: Buffer): boolean {
  if (real[0] === MINUS || real[0] === COLON) return false;
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  if (left === undefined || right === undefined) return left === right;
  return left.length === right.length;
}

/** Returns the sorted lines, because their order depends on a hash table. */
function sortedText(reply: Buffer): string {
  return reply.toString("latin1").split("\r\n").sort().join("\r\n");
}

function isSortedSet(name: string): boolean {
  return name.startsWith("z") || name.startsWith("bz") || name.startsWith("geo");
}

/** Compares numbers by value: Redis 7.0 writes doubles with 17 digits, Atoll with as few as possible. */
function sameNumbers(real: string, atoll: string, digits = 17): boolean {
  return shortNumbers(real, digits) === shortNumbers(atoll, digits);
}

function shortNumbers(text: string, digits: number): string {
  const short = (number: string): string => Number(number).toPrecision(digits);
  return text
    .replace(/\$\d+\r\n(-?\d[\d.]*(?:e[+-]?\d+)?)\r\n/g, (_, number) => `$#${short(number)}\r\n`)
    .replace(/,(-?\d[\d.]*(?:e[+-]?\d+)?)\r\n/g, (_, number) => `,${short(number)}\r\n`);
}

/** Number of digits in which stored distances must be equal. */
const DISTANCE_DIGITS = 13;

const MINUS = 0x2d;
const COLON = 0x3a;

function near(real: Buffer, atoll: Buffer, tolerance: number): boolean {
  if (real[0] !== COLON) return false;
  const one = Number(real.toString("latin1", 1));
  const other = Number(atoll.toString("latin1", 1));
  // Negative numbers have a special meaning.
  if (one < 0 || other < 0) return false;
  return Math.abs(one - other) <= tolerance;
}

function allNear(real: Buffer, atoll: Buffer, tolerance: number): boolean {
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  if (left === undefined || right === undefined || left.length !== right.length) return false;
  return left.every((one, at) => {
    const other = right[at] as Buffer;
    return one.equals(other) || near(one, other, tolerance);
  });
}

function sameItems(real: Buffer, atoll: Buffer): boolean {
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  if (left === undefined || right === undefined || left.length !== right.length) return false;
  const sorted = (items: Buffer[]): string =>
    items
      .map((item) => item.toString("latin1"))
      .sort()
      .join("");
  return sorted(left) === sorted(right);
}

/** Compares replies of SORT. Elements with equal weights, and unsorted elements of a set, may have any order. */
function sameButTies(args: readonly string[], real: Buffer, atoll: Buffer): boolean {
  const words = args.slice(2).map((word) => word.toLowerCase());
  if (!words.includes("alpha") && !words.includes("by")) return false;
  if (!words.includes("limit")) return sameItems(real, atoll);
  return itemsOf(real)?.length === itemsOf(atoll)?.length;
}

/** Returns whether both replies have the same number of items of the same kinds. Their values are random. */
function sameShape(real: Buffer, atoll: Buffer): boolean {
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  if (left === undefined || right === undefined) return left === right && real[0] !== MINUS;
  return (
    left.length === right.length &&
    left.every((item, at) => item[0] === right[at]?.[0] && sameShape(item, right[at] as Buffer))
  );
}

/**
 * A scan that is complete after one call must return the same elements. Otherwise each server may return a different
 * part.
 */
function sameScan(real: Buffer, atoll: Buffer): boolean {
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  const [next, found] = left ?? [];
  const [otherNext, otherFound] = right ?? [];
  if (found === undefined || otherFound === undefined) return false;
  if (`${next}` !== END_OF_SCAN || `${otherNext}` !== END_OF_SCAN) return true;
  return sameItems(found, otherFound);
}

const END_OF_SCAN = "$1\r\n0\r\n";

const isLastScan = (reply: Buffer): boolean => `${itemsOf(reply)?.[0]}` === END_OF_SCAN;

/** Compares pairs in any order. CONFIG GET replies in the order of a hash table with a random seed. */
function samePairs(real: Buffer, atoll: Buffer): boolean {
  const left = itemsOf(real);
  const right = itemsOf(atoll);
  if (left === undefined || right === undefined || left.length !== right.length) return false;
  const sorted = (items: Buffer[]): string => {
    const pairs: string[] = [];
    for (let at = 0; at < items.length; at += 2) pairs.push(`${items[at]}${items[at + 1]}`);
    return pairs.sort().join("");
  };
  return sorted(left) === sorted(right);
}

function withoutNumbers(reply: Buffer): string {
  return reply.toString("latin1").replace(/\$?\d+\r\n/g, "#");
}

/**
 * Compares CLUSTER replies without epochs. These depend on the order of the random node IDs and on the time of pings.
 */
function sameCluster(sub: string, real: Buffer, atoll: Buffer): boolean {
  const one = real.toString("latin1");
  const other = atoll.toString("latin1");
  const facts = (text: string): string =>
    (text.match(/cluster_(state|slots_\w+|known_nodes|size):\w+/g) ?? []).join();
  switch (sub) {
    case "info":
      return facts(one) === facts(other);
    case "getkeysinslot":
      return sameItems(real, atoll);
    case "shards":
    case "slots":
    case "nodes":
    case "replicas":
    case "slaves":
      return inOrder(one) === inOrder(other);
    default:
      return false;
  }
}

/** Returns the sorted lines without times and epochs. Nodes are listed in the order of a hash table. */
function inOrder(text: string): string {
  return text
    .replace(/^[$=]\d+\r\n(?:txt:)?/, "")
    .replace(/\d+ \d+ \d+ (connected|disconnected)/g, "$1")
    .replace(/(replication-offset\r\n):\d+/g, "$1:")
    .split("\n")
    .sort()
    .join("\n");
}

/** After COPY, Redis has a separate object for a small integer. Atoll reports all small integers as shared. */
function sameReferences(real: Buffer, atoll: Buffer): boolean {
  return `${real}` === ":1\r\n" && `${atoll}` === `:${SHARED}\r\n`;
}

const SHARED = 2147483647;
const COPIED = `refcount:${SHARED} `;

/**
 * In Redis, the queue of a transaction may hold a reference to the value that its SET has stored, and so may the buffer
 * for a replica.
 */
function sameButReferences(args: readonly string[], real: Buffer, atoll: Buffer): boolean {
  const name = nameOf(args);
  const sub = (args[1] ?? "").toLowerCase();
  // When the policy uses access clocks, Redis does not share integers, so their references are counted too.
  const isShared = `${atoll}` === `:${SHARED}\r\n`;
  if (name === "object" && sub === "refcount") {
    return near(real, isShared ? Buffer.from(":1\r\n") : atoll, 2);
  }
  if (name !== "debug" || sub !== "object") return false;
  const counted = plain(real).replace(/refcount:[23] /, "refcount:1 ");
  return counted === plain(atoll).replace(COPIED, "refcount:1 ");
}

/** Returns the field names of CLIENT LIST for each line. */
function fields(reply: Buffer): string {
  return reply
    .toString("latin1")
    .replace(/^[$=]\d+\r\n/, "")
    .replace(/=[^ \n\r]*/g, "=");
}

/** Removes addresses, times and identifiers, which always differ between servers. */
function plain(reply: Buffer): string {
  return reply
    .toString("latin1")
    .replace(/at:0x[0-9a-f]+/, "at")
    .replace(/lru:\d+/, "lru")
    .replace(/lru_seconds_idle:\d+/, "idle")
    .replace(/(id\r\n):\d+/, "$1:");
}

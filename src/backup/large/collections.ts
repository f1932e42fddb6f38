/** Divides large strings, lists, sets, sorted sets and hashes. */

import { lengthBytes, RdbDamage, RdbType } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";
import { ListpackReader } from "../rdb/listpack.ts";
import { skipElement } from "../rdb/skip.ts";
import type { CommandOutput, Writing } from "./command-output.ts";
import { mayRepeatMember } from "./repeated-members.ts";
import {
  dryRun,
  Indivisible,
  PART_BYTES,
  type Run,
  runsOf,
  type Splitter,
  WHOLE_BYTES_MAX,
} from "./splitter.ts";

/** The weight of the elements of one command. */
const COMMAND_BYTES = 16 * 1024;
/** A node of a list that is one element, and no listpack. */
const PLAIN_NODE = 1;
const PACKED_NODE = 2;
/** The latest time at which a field may expire. */
const EXPIRY_MS_MAX = 2 ** 48 - 1;

export const stringSplitter: Splitter = {
  *parts({ input }) {
    for (const piece of input.string().pieces) yield piece.length;
  },

  *write({ input }, output) {
    const { length, pieces } = input.string();
    // The server limits the whole string as it limits an argument.
    output.longestArgument = length;
    // The last byte comes first, so that the server allocates the string only once.
    yield* output.command("SETRANGE", length - 1, "\0");
    let offset = 0;
    for (const piece of pieces) {
      yield* output.command("SETRANGE", offset, piece);
      offset += piece.length;
    }
  },
};

export const collectionTypes: ReadonlySet<number> = new Set([
  RdbType.List,
  RdbType.ListOfListpacks,
  RdbType.Set,
  RdbType.SortedSet,
  RdbType.Hash,
  RdbType.ExpiringHash,
  RdbType.ValkeyHash,
]);

export const collectionSplitter: Splitter = {
  *parts({ input, type }) {
    const head = Buffer.from(input.bytes(type === RdbType.ExpiringHash ? 8 : 0));
    const soonestMs = head.length > 0 ? Number(head.readBigUInt64LE()) : 0;
    const count = input.length();
    const start = input.position;
    for (const run of runsOf(input, count, PART_BYTES, () => skipElement(input, type))) {
      const isHuge = run.weight > WHOLE_BYTES_MAX;
      if (isHuge) dryRun((output) => writeRun(input, type, run, soonestMs, output));
      yield isHuge ? run.weight : [head, lengthBytes(run.count), run];
    }
    if (type === RdbType.List || type === RdbType.ListOfListpacks) return;
    input.seek(start);
    if (mayRepeatMember(input, type, count)) throw new Indivisible();
  },

  *write({ input, type }, output) {
    const soonestMs = type === RdbType.ExpiringHash ? Number(input.bytes(8).readBigUInt64LE()) : 0;
    if (type === RdbType.ExpiringHash || type === RdbType.ValkeyHash) {
      // An extra field keeps the temporary key alive, even if all fields so far have expired.
      yield* output.command("HSET", output.key, "");
      output.closing.push(["HDEL", output.key]);
    }
    for (const run of runsOf(input, input.length(), COMMAND_BYTES, () => skipElement(input, type)))
      yield* writeRun(input, type, run, soonestMs, output);
  },
};

function* writeRun(
  input: RdbInput,
  type: number,
  run: Run,
  soonestMs: number,
  output: CommandOutput,
): Writing {
  input.seek(run.start);
  if (type === RdbType.ListOfListpacks) {
    for (let left = run.count; left > 0; left--) yield* writeListNode(input, output);
  } else if (type === RdbType.SortedSet) yield* writeScored(input, run, output);
  else if (type === RdbType.List || type === RdbType.Set) {
    output.begin(type === RdbType.List ? "RPUSH" : "SADD", run.count);
    for (let left = run.count; left > 0; left--) yield* output.argument(input.string());
  } else yield* writeFields(input, type, run, soonestMs, output);
}

function* writeListNode(input: RdbInput, output: CommandOutput): Writing {
  const container = input.length();
  if (container === PLAIN_NODE) {
    const element = input.string();
    if (element.length === 0) throw new RdbDamage();
    output.begin("RPUSH", 1);
    return yield* output.argument(element);
  }
  if (container !== PACKED_NODE) throw new RdbDamage();
  const node = new ListpackReader(input);
  while (node.hasNext()) {
    const count = node.count || 1;
    output.begin("RPUSH", count);
    for (let left = count; left > 0; left--) yield* output.argument(node.next());
  }
}

function* writeScored(input: RdbInput, run: Run, output: CommandOutput): Writing {
  output.begin("ZADD", 2 * run.count);
  for (let left = run.count; left > 0; left--) {
    const start = input.position;
    input.skipString();
    output.word(scoreText(input.bytes(8).readDoubleLE()));
    input.seek(start);
    yield* output.argument(input.string());
    input.skip(8);
  }
}

function scoreText(score: number): string {
  if (Number.isNaN(score)) throw new RdbDamage();
  if (!Number.isFinite(score)) return score > 0 ? "inf" : "-inf";
  return Object.is(score, -0) ? "-0" : String(score);
}

function* writeFields(
  input: RdbInput,
  type: number,
  run: Run,
  soonestMs: number,
  output: CommandOutput,
): Writing {
  /** The positions of the fields, by the time at which they expire. */
  const expiring = new Map<number, number[]>();
  output.begin("HSET", 2 * run.count);
  for (let left = run.count; left > 0; left--) {
    const distance = type === RdbType.ExpiringHash ? input.length() : 0;
    let expiresMs = distance === 0 ? -1 : soonestMs + distance - 1;
    if (expiresMs === 0 || expiresMs > EXPIRY_MS_MAX) throw new RdbDamage();
    const start = input.position;
    yield* output.argument(input.string());
    yield* output.argument(input.string());
    if (type === RdbType.ValkeyHash) expiresMs = Number(input.bytes(8).readBigInt64LE());
    if (expiresMs === -1) continue;
    if (!expiring.has(expiresMs)) expiring.set(expiresMs, []);
    expiring.get(expiresMs)?.push(start);
  }
  for (const [expiresMs, starts] of expiring) {
    output.begin("HPEXPIREAT", 3 + starts.length);
    output.word(Math.min(Math.max(expiresMs, 1), EXPIRY_MS_MAX));
    output.word("FIELDS");
    output.word(starts.length);
    for (const start of starts) {
      input.seek(start);
      yield* output.argument(input.string());
    }
  }
}

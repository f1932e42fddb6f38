/**
 * Combines the random commands of all data types except strings. Each type has its own file, `differential-<type>.ts`.
 */
import { bitmapCommands } from "./bitmap.ts";
import { geoCommands } from "./geo.ts";
import { hashCommands } from "./hash.ts";
import { hyperLogLogCommands } from "./hyperloglog.ts";
import { listCommands } from "./list.ts";
import { setCommands } from "./set.ts";
import { sortCommands } from "./sort.ts";
import { sortedSetCommands } from "./sorted-set.ts";
import type { Weighted } from "./source.ts";
import { streamCommands } from "./streams.ts";
import { type Kind, ownKeys } from "./values.ts";

/** Returns the rows with keys that mostly belong to this type. */
export function owned(kind: Kind, rows: readonly Weighted[]): Weighted[] {
  return rows.map(([weight, make]) => [
    weight,
    ({ prng, values }) => make({ prng, values: values.of(kind) }),
  ]);
}

export const streamRows: readonly Weighted[] = owned("stream", streamCommands);

export const families: readonly (readonly Weighted[])[] = [
  owned("bits", bitmapCommands),
  geoCommands,
  owned("hash", hashCommands),
  owned("hll", hyperLogLogCommands),
  owned("list", listCommands),
  owned("set", setCommands),
  sortCommands,
  owned("zset", sortedSetCommands),
  streamRows,
];

export const typeCommands: readonly Weighted[] = families.flat();

/** Keys that are compared by DUMP. Most of them hold only one type. */
export const dumpedKeys: readonly string[] = [
  ...ownKeys,
  "{t}geo1",
  "{t}geo2",
  "{t}geo3",
  "{t}lex",
  "{t}lexbig",
  "{t}n1",
  "{t}n2",
  "{t}n3",
  "{t}lcs1",
];

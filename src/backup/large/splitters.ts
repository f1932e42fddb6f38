/** Chooses the splitter for a large value. There is one for each format in which Atoll stores large values. */
import { RdbType } from "../rdb/format.ts";
import { isStream } from "../rdb/skip.ts";
import { bloomSplitter } from "./bloom.ts";
import { collectionSplitter, collectionTypes, stringSplitter } from "./collections.ts";
import { jsonSplitter } from "./json.ts";
import { seriesSplitter } from "./series.ts";
import type { Splitter, StoredValue } from "./splitter.ts";
import { streamSplitter } from "./stream.ts";

/** By the identity of the module, whose last ten bits are the version of its format. */
const moduleSplitters = new Map([
  [0x45e25238df912c03n, jsonSplitter],
  [0x3016e5a289bef804n, bloomSplitter],
  [0x4d20c1f9360f1008n, seriesSplitter],
  [0x4d20c1f9360f1009n, seriesSplitter],
]);

/** Returns undefined if the engine must read the value whole. Leaves the input at the start of the value. */
export function splitterOf({ input, type, start }: StoredValue): Splitter | undefined {
  input.seek(start);
  if (type === RdbType.String) return stringSplitter;
  if (collectionTypes.has(type)) return collectionSplitter;
  if (isStream(type) && type !== RdbType.Stream1) return streamSplitter;
  if (type !== RdbType.Module) return undefined;
  const identity = input.exactLength();
  input.seek(start);
  return moduleSplitters.get(identity);
}

/**
 * Divides a large time series. Each part has the options, labels and rules of the series, and some of its chunks.
 * RESTORE ... APPEND joins the parts. `assembly/rdb/series.ts` describes the format.
 */
import { lengthBytes, ModuleItem } from "../rdb/format.ts";
import { joined, type RdbInput } from "../rdb/input.ts";
import { skipItem } from "../rdb/skip.ts";
import { readUnsigned } from "./module-items.ts";
import {
  Indivisible,
  type Part,
  restoreModuleValue,
  runsOf,
  type Splitter,
  type StoredValue,
} from "./splitter.ts";

/** Appending takes time for each earlier chunk, so these parts are larger than those of other types. */
const SERIES_PART_BYTES = 768 * 1024;
/** The numbers before the samples of a chunk. */
const chunkNumbers = { uncompressed: 3, compressed: 10 };

export const seriesSplitter: Splitter = {
  parts: partsOf,

  *write(value, output, recipient) {
    const { input } = value;
    const { engine } = recipient;
    let isFirst = true;
    for (const part of partsOf(value)) {
      // This shows the rules to the checks, and lets them try the format.
      if (isFirst) recipient.payloadOf(part);
      if (!recipient.appendsSeries)
        return yield* restoreModuleValue(input, [value], output, engine);
      yield* restoreModuleValue(input, part, output, engine, isFirst ? [] : ["APPEND"]);
      isFirst = false;
    }
  },
};

function* partsOf({ input, start }: StoredValue): Generator<Part> {
  const head = joined(input.range(start, endOfHead(input)));
  const skipChunk = (): void => {
    while (skipItem(input) === ModuleItem.Unsigned);
  };
  for (const run of runsOf(input, Number(readUnsigned(input)), SERIES_PART_BYTES, skipChunk))
    yield [
      head,
      Uint8Array.of(ModuleItem.Unsigned),
      lengthBytes(run.count),
      run,
      Uint8Array.of(ModuleItem.End),
    ];
}

/** Returns the position of the count of chunks. */
function endOfHead(input: RdbInput): number {
  const skipItems = (count: number): void => {
    for (let left = count; left > 0; left--) skipItem(input);
  };
  input.skipLengths(1);
  // valkey-timeseries has the same identity, but does not begin with the key.
  if (skipItem(input) !== ModuleItem.String) throw new Indivisible();
  skipItems(2);
  const numbers = chunkNumbers[(readUnsigned(input) & 1n) === 1n ? "uncompressed" : "compressed"];
  skipItems(4);
  const hasSource = readUnsigned(input) !== 0n;
  skipItems(hasSource ? 3 : 2);
  skipItems(2 * Number(readUnsigned(input)));
  // Rules differ in length, but each has one string. The next string belongs to the first chunk, so count back from there.
  const starts: number[] = [];
  for (let strings = Number(readUnsigned(input)) + 1; strings > 0; ) {
    if (starts.push(input.position) > numbers + 2) starts.shift();
    const kind = skipItem(input);
    if (kind === ModuleItem.End) throw new Indivisible();
    if (kind === ModuleItem.String) strings--;
  }
  return starts[0]!;
}

/**
 * Divides a large time series. Each part has the options, labels and rules of the series, and some of its chunks.
 * RESTORE ... APPEND joins the parts. `assembly/rdb/series.ts` describes the format.
 */
import { latin1Text } from "../../base/bytes/bytes.ts";
import { lengthBytes, ModuleItem } from "../rdb/format.ts";
import { joined, type RdbInput } from "../rdb/input.ts";
import { skipItem } from "../rdb/skip.ts";
import { readUnsigned } from "./module-items.ts";
import {
  Indivisible,
  modulePayload,
  type Part,
  type Run,
  restoreModuleValue,
  runsOf,
  type Splitter,
  type StoredValue,
} from "./splitter.ts";
import { STAGING_MS } from "./staging.ts";

/** Appending takes time for each earlier chunk, so these parts are larger than those of other types. */
const SERIES_PART_BYTES = 768 * 1024;
/** The numbers before the samples of a chunk. */
const chunkNumbers = { uncompressed: 3, compressed: 10 };

export const seriesSplitter: Splitter = {
  parts: partsOf,
  isSentWhole: ({ appendsSeries }) => !appendsSeries,

  *seams(value) {
    const { input } = value;
    const head = readHead(value);
    let lastChunk = 0;
    const runs = runsOf(input, Number(readUnsigned(input)), SERIES_PART_BYTES, () => {
      lastChunk = input.position;
      skipChunk(input);
    });
    for (const _ of runs) {
      if (input.nextByte() === ModuleItem.End) return;
      skipChunk(input);
      yield partOf(head, { start: lastChunk, end: input.position, count: 2 });
    }
  },

  *write(value, output, recipient) {
    const { input } = value;
    const { engine } = recipient;
    let isFirst = true;
    for (const part of partsOf(value)) {
      // This shows the rules to the checks, and lets them try the format.
      if (isFirst) recipient.payloadOf(part);
      if (!recipient.appendsSeries)
        return yield* restoreModuleValue(input, [value], output, engine);
      yield* restoreModuleValue(input, part, output, engine, STAGING_MS, isFirst ? [] : ["APPEND"]);
      isFirst = false;
    }
    // RENAME drops the rules, whose other keys do not know the temporary name. A part without samples brings them back.
    const rules = partOf(readHead(value), { start: value.start, end: value.start, count: 0 });
    const payload = Array.from(modulePayload(input, rules, engine), (piece) => latin1Text(piece));
    output.closing.push(["RESTORE", "0", payload.join(""), "REPLACE", "APPEND"]);
  },
};

function* partsOf(value: StoredValue): Generator<Part> {
  const { input } = value;
  const head = readHead(value);
  const chunks = Number(readUnsigned(input));
  for (const run of runsOf(input, chunks, SERIES_PART_BYTES, () => skipChunk(input)))
    yield partOf(head, run);
  if (input.nextByte() !== ModuleItem.End) throw new Indivisible();
}

function partOf(head: Uint8Array, chunks: Omit<Run, "weight">): Part {
  const count = Uint8Array.of(ModuleItem.Unsigned, ...lengthBytes(chunks.count));
  return [head, count, chunks, Uint8Array.of(ModuleItem.End)];
}

function skipChunk(input: RdbInput): void {
  while (skipItem(input) === ModuleItem.Unsigned);
}

function readHead({ input, start }: StoredValue): Uint8Array {
  input.seek(start);
  return joined(input.range(start, endOfHead(input)));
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
  // Rules differ in length, but each has one string. The next string belongs to the first chunk, so count back from
  // there.
  const starts: number[] = [];
  for (let strings = Number(readUnsigned(input)) + 1; strings > 0;) {
    if (starts.push(input.position) > numbers + 2) starts.shift();
    const kind = skipItem(input);
    if (kind === ModuleItem.End) throw new Indivisible();
    if (kind === ModuleItem.String) strings--;
  }
  return starts[0]!;
}

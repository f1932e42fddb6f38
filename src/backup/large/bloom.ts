/**
 * Divides a large Bloom filter into BF.LOADCHUNK commands. `assembly/rdb/bloom.ts` and
 * `assembly/structures/bloom/header.ts` describe the formats.
 */
import { ModuleItem, RdbDamage } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";
import { expectItem, readDouble, readUnsigned } from "./module-items.ts";
import { Indivisible, type Splitter } from "./splitter.ts";

const FILTER_BYTES = 20;
const LAYER_BYTES = 53;
/**
 * Options and limits, as in `assembly/structures/bloom/filter.ts`. The engine judges a filter that is outside of them.
 */
const option = { anySize: 1n, wideHashes: 4n, fixed: 8n };
const most = { layers: 1075, positions: 1075, layerBytes: 512 * 2 ** 20, expansion: 2 ** 32 - 1 };

interface Filter {
  /** The first chunk. */
  readonly header: Uint8Array;
  /** The position of each layer's bits. */
  readonly starts: readonly number[];
}

export const bloomSplitter: Splitter = {
  *parts({ input }) {
    for (const piece of bitsOf(input, readFilter(input))) yield piece.length;
  },

  *write({ input }, output) {
    const filter = readFilter(input);
    let cursor = 1;
    yield* output.command("BF.LOADCHUNK", cursor, filter.header);
    for (const piece of bitsOf(input, filter)) {
      cursor += piece.length;
      yield* output.command("BF.LOADCHUNK", cursor, piece);
    }
  },
};

function* bitsOf(input: RdbInput, { starts }: Filter): Generator<Uint8Array> {
  for (const start of starts) {
    input.seek(start);
    yield* input.string().pieces;
  }
}

function readFilter(input: RdbInput): Filter {
  input.skipLengths(1);
  const facts = new DataView(new ArrayBuffer(FILTER_BYTES));
  facts.setBigUint64(0, readUnsigned(input), true);
  const layerCount = readWithin(input, 1, most.layers);
  const options = readUnsigned(input);
  if ((options & ~(option.anySize | option.fixed)) !== option.wideHashes) throw new Indivisible();
  facts.setUint32(8, layerCount, true);
  facts.setUint32(12, Number(options), true);
  facts.setUint32(
    16,
    readWithin(input, (options & option.fixed) === 0n ? 1 : 0, most.expansion),
    true,
  );
  const records = [facts];
  const starts: number[] = [];
  for (let left = layerCount; left > 0; left--) {
    const layer = new DataView(new ArrayBuffer(LAYER_BYTES));
    layer.setBigUint64(44, readUnsigned(input), true);
    layer.setFloat64(24, readDouble(input), true);
    layer.setUint32(40, readWithin(input, 1, most.positions), true);
    layer.setFloat64(32, readDouble(input), true);
    const bitCount = readUnsigned(input);
    layer.setBigUint64(8, bitCount, true);
    layer.setUint8(52, readWithin(input, 0, 32));
    starts.push(expectItem(input, ModuleItem.String).position);
    const length = BigInt(input.skipString());
    if (bitCount === 0n || bitCount > length * 8n) throw new RdbDamage();
    layer.setBigUint64(0, length, true);
    layer.setBigUint64(16, readUnsigned(input), true);
    const errorRate = layer.getFloat64(24, true);
    const hasRates = errorRate > 0 && errorRate < 1 && layer.getFloat64(32, true) > 0;
    const hasBits = 2 ** layer.getUint8(52) <= length * 8n && length <= most.layerBytes;
    if (!hasRates || !hasBits || layer.getBigUint64(44) === 0n) throw new Indivisible();
    records.push(layer);
  }
  expectItem(input, ModuleItem.End);
  return { header: Buffer.concat(records.map(({ buffer }) => new Uint8Array(buffer))), starts };
}

function readWithin(input: RdbInput, low: number, high: number): number {
  const number = Number(readUnsigned(input));
  if (number < low || number > high) throw new Indivisible();
  return number;
}

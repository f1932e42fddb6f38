/** Divides a large Bloom filter into BF.LOADCHUNK commands. `assembly/rdb/bloom.ts` and `assembly/structures/bloom/header.ts` describe the formats. */
import { ModuleItem, RdbDamage } from "../rdb/format.ts";
import type { RdbInput } from "../rdb/input.ts";
import { expectItem, readDouble, readUnsigned } from "./module-items.ts";
import { Indivisible, type Splitter } from "./splitter.ts";

const FILTER_BYTES = 20;
const LAYER_BYTES = 53;
/** The option of filters with 64-bit hashes. The engine explains why it refuses the others. */
const WIDE_HASHES = 4n;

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
  const layerCount = Number(readUnsigned(input));
  const options = readUnsigned(input);
  if ((options & WIDE_HASHES) === 0n) throw new Indivisible();
  facts.setUint32(8, layerCount, true);
  facts.setUint32(12, Number(options), true);
  facts.setUint32(16, Number(readUnsigned(input)), true);
  const records = [facts];
  const starts: number[] = [];
  for (let left = layerCount; left > 0; left--) {
    const layer = new DataView(new ArrayBuffer(LAYER_BYTES));
    layer.setBigUint64(44, readUnsigned(input), true);
    layer.setFloat64(24, readDouble(input), true);
    layer.setUint32(40, Number(readUnsigned(input)), true);
    layer.setFloat64(32, readDouble(input), true);
    const bitCount = readUnsigned(input);
    layer.setBigUint64(8, bitCount, true);
    layer.setUint8(52, Number(readUnsigned(input)));
    starts.push(expectItem(input, ModuleItem.String).position);
    const length = BigInt(input.skipString());
    if (bitCount === 0n || bitCount > length * 8n) throw new RdbDamage();
    layer.setBigUint64(0, length, true);
    layer.setBigUint64(16, readUnsigned(input), true);
    records.push(layer);
  }
  expectItem(input, ModuleItem.End);
  return { header: Buffer.concat(records.map(({ buffer }) => new Uint8Array(buffer))), starts };
}

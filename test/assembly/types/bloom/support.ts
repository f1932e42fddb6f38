/** Bloom filters for the tests of the engine. The forms are written from the descriptions of the formats. */
import { Setting } from "../../../../assembly/settings.ts";
import type { Session } from "../../../support/engine/harness.ts";
import { bytes, float64, int64, length, text } from "../../../support/engine/rdb-file.ts";
import { testEngines } from "../../../support/engine/transcript.ts";

export function setDefaults({ engine }: Session, rate = 0.01, size = 100, expansion = 2): void {
  engine.setSetting(Setting.BloomErrorRate, rate);
  engine.setSetting(Setting.BloomInitialSize, size);
  engine.setSetting(Setting.BloomExpansion, expansion);
}

export function testFilters(name: string, body: (session: Session) => void): void {
  testEngines(name, (session) => {
    setDefaults(session);
    body(session);
  });
}

export const items = (count: number, prefix = "item"): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

export function chunksOf(session: Session, key: string): [cursor: number, data: Buffer][] {
  const chunks = [];
  for (let [cursor, data] = session.call("BF.SCANDUMP", key, 0); cursor !== 0;) {
    chunks.push([cursor, bytes(data)]);
    [cursor, data] = session.call("BF.SCANDUMP", key, cursor);
  }
  return chunks;
}

/** What Redis's manual shows for BF.SCANDUMP after `BF.RESERVE bf 0.1 10` and `BF.ADD bf item1`. */
export const sample = {
  version: 4,
  layers: 1,
  options: 5,
  expansion: 2,
  byteCount: 8,
  bitCount: 64,
  rate: 0.05,
  bitsPerItem: Buffer.from("4af7d49edef01840", "hex").readDoubleLE(),
  positions: 5,
  capacity: 10,
  exponent: 0,
  bits: Buffer.from("0108008000042000", "hex"),
};

const int32 = (value: number) => int64(value).subarray(0, 4);

export function headerOf(changes = {}): Buffer {
  const f = { ...sample, ...changes };
  return bytes(
    ...[int64(1), int32(f.layers), int32(f.options), int32(f.expansion)],
    ...[int64(f.byteCount), int64(f.bitCount), int64(1), float64(f.rate), float64(f.bitsPerItem)],
    ...[int32(f.positions), int64(f.capacity), f.exponent],
  );
}

/** The value of a key in a file. */
export function filterValue(changes = {}): Buffer {
  const f = { ...sample, ...changes };
  const whole = (...values) => bytes(...values.flatMap((value) => [2, length(value)]));
  return bytes(
    length(0x3016e5a289bef800n + BigInt(f.version)),
    whole(1, f.layers, f.options, f.expansion, f.capacity),
    ...[4, float64(f.rate), whole(f.positions), 4, float64(f.bitsPerItem)],
    ...[whole(f.bitCount, f.exponent), 5, text(f.bits), whole(1), 0],
  );
}

/** Each makes the sample invalid in both forms. */
export const faults = [
  { layers: 0 },
  { layers: 2 },
  { layers: 2 ** 31 },
  { options: 21 },
  { expansion: 0 },
  { bitCount: 0 },
  { bitCount: 65 },
  { bitCount: 2 ** 32 + 64 },
  { exponent: 7 },
  { exponent: 64 },
  { positions: 0 },
  { positions: 2 ** 31 },
  { capacity: 0 },
  { rate: 0 },
  { rate: 1 },
  { rate: Number.NaN },
  { bitsPerItem: -1 },
  { byteCount: 0, bits: "" },
];

/** Time series in the file format of Redis, written and read in JavaScript from its description. */
import { bytes, float64, length, text } from "../../../support/engine/rdb-file.ts";

const MODULE = 0x4d20c1f9360f1000n;
const STEP_BITS = [0, 5, 8, 11, 15, 32, 64];

export const unsigned = (value) => bytes(2, length(BigInt.asUintN(64, BigInt(value))));
export const double = (value) => bytes(4, float64(value));
export const string = (value) => bytes(5, text(value));

/** A sample is [time, the bits of its value], both as BigInt. */
export function bitsOf(value: number): bigint {
  return float64(value).readBigUInt64LE();
}

export function plainChunk(samples) {
  const data = Buffer.alloc(Math.max(samples.length * 16, 48));
  for (const [at, [time, bits]] of samples.entries()) {
    data.writeBigUInt64LE(time, at * 16);
    data.writeBigUInt64LE(bits, at * 16 + 8);
  }
  return bytes(...[samples[0]?.[0] ?? 0, samples.length, data.length].map(unsigned), string(data));
}

/** Returns the bits as text, the first on the left. The window is kept whenever that takes no more bits. */
export function gorilla(samples) {
  let out = "";
  const put = (value, count) => {
    if (count > 0)
      out += [...BigInt.asUintN(count, BigInt(value)).toString(2).padStart(count, "0")]
        .reverse()
        .join("");
  };
  let step = 0n;
  let leading = 32;
  let trailing = 32;
  for (let at = 1; at < samples.length; at++) {
    const change = samples[at][0] - samples[at - 1][0] - step;
    step += change;
    const ones = STEP_BITS.findIndex((count) => BigInt.asIntN(count, change) === change);
    out += "1".repeat(ones) + (ones < 6 ? "0" : "");
    put(change, STEP_BITS[ones]);
    const xor = samples[at][1] ^ samples[at - 1][1];
    const digits = xor.toString(2).padStart(64, "0");
    const before = Math.min(digits.indexOf("1"), 31);
    const after = 63 - digits.lastIndexOf("1");
    if (xor === 0n) out += "0";
    else if (before >= leading && after >= trailing && before + after <= leading + trailing + 11)
      out += "10";
    else {
      leading = before;
      trailing = after;
      out += "11";
      put(leading, 5);
      put(63 - leading - trailing, 6);
    }
    if (xor !== 0n) put(xor >> BigInt(trailing), 64 - leading - trailing);
  }
  return { bits: out, step, leading, trailing };
}

export function compressedChunk(samples, sizeMin = 48) {
  const { bits, step, leading, trailing } = gorilla(samples);
  const data = Buffer.alloc(Math.max(((bits.length >> 6) + 1) * 8, sizeMin));
  for (let at = 0; at < bits.length; at++) if (bits[at] === "1") data[at >> 3] |= 1 << (at & 7);
  const [first = [0, 0], last = first] = [samples[0], samples.at(-1)];
  const numbers = [
    data.length,
    samples.length,
    bits.length,
    first[1],
    first[0],
    last[0],
    step,
    last[1],
    leading,
    trailing,
  ];
  return bytes(...numbers.map(unsigned), string(data));
}

function sampleItems([time, bits]) {
  const value = Buffer.alloc(8);
  value.writeBigUInt64LE(bits);
  return bytes(unsigned(time), 4, value);
}

/** Returns the type and the value. `chunks` are lists of samples; each of `rules` is a list of items. */
export function seriesValue({
  version = 8,
  key = "k",
  retention = 0,
  isPlain = false,
  policy = 1,
  source = undefined,
  labels = [],
  rules = [],
  chunks = [[]],
  sizeMin = 48,
}) {
  const [time, bits] = chunks.flat().at(-1) ?? [0n, 0n];
  const hasChunks = version >= 2;
  const state = [
    sampleItems([time, bits]),
    unsigned(chunks.flat().length),
    version >= 3 ? unsigned(policy) : "",
    source === undefined ? unsigned(0) : bytes(unsigned(1), string(source)),
  ];
  const parts = hasChunks
    ? chunks.map((samples) => (isPlain ? plainChunk(samples) : compressedChunk(samples, sizeMin)))
    : chunks.flat().map(sampleItems);
  return bytes(
    7,
    length(MODULE + BigInt(version)),
    string(key),
    unsigned(retention),
    unsigned(hasChunks ? 4096 : 256),
    version >= 1 ? unsigned(isPlain ? 1 : 2) : "",
    hasChunks ? bytes(...state) : "",
    version >= 8 ? bytes(unsigned(0), double(0)) : "",
    unsigned(labels.length / 2),
    ...labels.map(string),
    unsigned(rules.length),
    ...rules.flat(),
    unsigned(parts.length),
    ...parts,
    0,
  );
}

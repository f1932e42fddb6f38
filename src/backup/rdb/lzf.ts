/** Decompresses an LZF string of an RDB file piece by piece, so that its length does not matter. */
import { RdbDamage } from "./format.ts";

/** How far back a copy may reach, and how many bytes it may produce. */
const DISTANCE_MAX = 8192;
const COPY_MAX = 264;
const PIECE_BYTES = 64 * 1024;
/** A control byte below this announces literal bytes. */
const LITERALS_END = 32;
const LONG_COPY = 7;

export const LZF_BUFFER_BYTES = DISTANCE_MAX + PIECE_BYTES + COPY_MAX;

interface Source {
  readonly position: number;
  peek(count: number): Uint8Array;
  skip(count: number): void;
}

/** Reads up to the position `end`. Each piece lies in `buffer`, and is valid until the next one is read. */
export function* decompress(
  source: Source,
  end: number,
  length: number,
  buffer: Uint8Array,
): Generator<Uint8Array> {
  let missing = length;
  for (let start = 0; missing > 0; start = DISTANCE_MAX) {
    const filled = fill(source, end, buffer, start);
    missing -= filled - start;
    if (source.position < end ? missing <= 0 : missing !== 0 || source.position > end)
      throw new RdbDamage();
    yield buffer.subarray(start, filled);
    if (missing > 0) buffer.copyWithin(0, filled - DISTANCE_MAX, filled);
  }
}

function fill(source: Source, end: number, buffer: Uint8Array, start: number): number {
  // A byte of the result takes at most two of the input.
  const wanted = Math.min(end - source.position, 2 * (PIECE_BYTES + COPY_MAX));
  const input = source.peek(wanted);
  if (input.length < wanted) throw new RdbDamage(true);
  let read = 0;
  let at = start;
  while (read < wanted && at < start + PIECE_BYTES) {
    const control = input[read++]!;
    if (control < LITERALS_END) {
      for (let left = control + 1; left > 0; left--) buffer[at++] = input[read++]!;
      continue;
    }
    let count = control >> 5;
    if (count === LONG_COPY) count += input[read++]!;
    let from = at - ((control & 31) << 8) - input[read++]! - 1;
    if (from < 0) throw new RdbDamage();
    for (let left = count + 2; left > 0; left--) buffer[at++] = buffer[from++]!;
  }
  source.skip(read);
  return at;
}

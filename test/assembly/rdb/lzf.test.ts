import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Prng } from "../../../src/base/prng.ts";
import { entry, loadBuilds, put, take } from "../../support/engine/unit-module.ts";
import { effort } from "../../support/run/effort.ts";
import { bytesOf, forAll, listOf, noise, weighted } from "../../support/run/property.ts";

/** Texts, and their compressed bytes in the DUMP payloads of redis-server 7.0.15. */
const dumped: [string, string][] = [
  ["a".repeat(100), "016161e05700016161"],
  ["abc".repeat(20), "0361626361e02d02016263"],
  [
    "the quick brown fox; the quick brown dog; the quick red fox; ",
    "1574686520717569636b2062726f776e20666f783b2074e0061402646f67e00314027265644027013b20",
  ],
  ["0123456789".repeat(60), "0a3031323334353637383930e0ff09e1ff0de23211013839"],
];

/** Decompresses item by item, directly from the format. Returns undefined if the data is not valid. */
function model(input: Uint8Array, outLength: number): number[] | undefined {
  const output: number[] = [];
  for (let at = 0; at < input.length;) {
    const control = input[at++]!;
    if (control < 32) {
      if (at + control + 1 > input.length) return undefined;
      output.push(...input.subarray(at, at + control + 1));
      at += control + 1;
    } else {
      let count = (control >> 5) + 2;
      if (count === 9) count += input[at++] ?? Number.NaN;
      const back = ((control & 31) << 8) + (input[at++] ?? Number.NaN) + 1;
      if (!(back <= output.length) || Number.isNaN(count)) return undefined;
      for (let i = 0; i < count; i++) output.push(output[output.length - back]!);
    }
    if (output.length > outLength) return undefined;
  }
  return output;
}

/** A few words, repeated in any order: from random noise to a single repeated byte. */
const compressible = fc
  .tuple(
    listOf(weighted([7, noise(12, 1)], [1, noise(300, 1)]), 8, 1),
    weighted([29, noise(40, 1)], [1, noise(400, 1)]),
  )
  .map(([words, order]) => Buffer.concat(Array.from(order, (at) => words[at % words.length]!)));

for (const build of await loadBuilds()) {
  const input = build.scratch + 64;
  const output = build.scratch + 4 * 1024 * 1024;

  /** Returns the compressed bytes, or undefined. Checks that nothing is written beyond the capacity. */
  function compress(bytes: Uint8Array, capacity: number): Uint8Array | undefined {
    put(build, output, new Uint8Array(Math.max(capacity, 0) + 16).fill(0xee));
    put(build, input, bytes);
    const length = entry(build, "lzfCompress")(input, bytes.length, output, capacity);
    expect(length).toBeLessThanOrEqual(Math.max(capacity, 0));
    expect(take(build, output + Math.max(capacity, 0), 16)).toEqual(new Uint8Array(16).fill(0xee));
    return length > 0 ? take(build, output, length) : undefined;
  }

  function decompress(bytes: Uint8Array, outLength: number): Uint8Array | undefined {
    put(build, output, new Uint8Array(outLength + 16).fill(0xee));
    put(build, input, bytes);
    const length = entry(build, "lzfDecompress")(input, bytes.length, output, outLength);
    expect(length).toBeLessThanOrEqual(outLength);
    expect(take(build, output + outLength, 16)).toEqual(new Uint8Array(16).fill(0xee));
    return length > 0 ? take(build, output, length) : undefined;
  }

  describe(`lzf in ${build.name}`, () => {
    test("compresses to the same bytes as redis-server", () => {
      for (const [text, hex] of dumped) {
        const bytes = Buffer.from(text);
        expect(Buffer.from(compress(bytes, bytes.length - 4) ?? []).toString("hex")).toBe(hex);
        expect(Buffer.from(decompress(Buffer.from(hex, "hex"), 1000) ?? []).toString()).toBe(text);
      }
    });

    test("does not compress random bytes and short inputs", () => {
      expect(compress(new Uint8Array(0), 10)).toBeUndefined();
      expect(compress(new Prng(3).bytes(500), 496)).toBeUndefined();
      expect(compress(Buffer.from("aaaaaaaaaaaaaaaaaaaaaaaa"), 0)).toBeUndefined();
      expect(compress(Buffer.from("aaaaaaaaaaaaaaaaaaaaaaaa"), 3)).toBeUndefined();
    });

    test("compressed data expands to the original for every buffer size", async () => {
      let compressed = 0;
      const rooms = fc.option(fc.nat(), { freq: 2 });
      await forAll(2500, fc.tuple(compressible, rooms), ([bytes, room]) => {
        const found = compress(bytes, room === null ? bytes.length - 4 : room % (bytes.length + 8));
        if (found === undefined) return;
        compressed++;
        expect(decompress(found, bytes.length)).toEqual(new Uint8Array(bytes));
        expect(decompress(found, bytes.length - 1)).toBeUndefined();
      });
      expect(compressed).toBeGreaterThan(effort(250, 1000));
    });

    test("damaged data is refused or expands as the format defines", async () => {
      const inputs = fc.tuple(bytesOf(39, fc.oneof(fc.nat(35), fc.nat(255))), fc.nat(399));
      await forAll(10_000, inputs, ([bytes, outLength]) => {
        const wanted = model(bytes, outLength);
        expect(decompress(bytes, outLength)?.join()).toBe(
          wanted?.length ? wanted.join() : undefined,
        );
      });
    });
  });
}

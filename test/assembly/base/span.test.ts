/**
 * Tests the SIMD loops over long strings through the bitmap commands. The engine build with assertions runs their
 * scalar fallbacks.
 */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines("ones are counted from any start, across the borders of blocks", (session) => {
  const prng = new Prng(4);
  const value = Uint8Array.from({ length: 1000 }, (_, at) => (at < 400 ? 255 : prng.below(256)));
  session.call("SET", "k", value);
  let count = 0;
  for (let start = value.length - 1; start >= 0; start--) {
    count += value[start]!.toString(2).replaceAll("0", "").length;
    expect(session.call("BITCOUNT", "k", start, -1), `from byte ${start}`).toBe(count);
  }
});

testEngines("a single bit is found in any byte", (session) => {
  for (const bit of [0, 1]) {
    for (let at = 0; at < 270; at++) {
      const value = new Uint8Array(270).fill(bit === 1 ? 0 : 255);
      value[at]! ^= 16;
      session.call("SET", "k", value);
      expect(session.call("BITPOS", "k", bit)).toBe(at * 8 + 3);
      if (at > 0) expect(session.call("BITPOS", "k", bit, 0, at - 1)).toBe(-1);
    }
  }
});

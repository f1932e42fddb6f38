/** XXH3, through DIGEST, against the runtime's implementation. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines("every class of lengths, and the borders of stripes and blocks", (session) => {
  const prng = new Prng(3);
  const lengths = [...Array(330).keys(), 1023, 1024, 1025, 1088, 1089, 2048, 2049, 70_001];
  for (const length of lengths) {
    const value = Uint8Array.from({ length }, () => prng.below(256));
    session.call("SET", "k", value);
    const expected = Bun.hash.xxHash3(value).toString(16).padStart(16, "0");
    expect(session.call("DIGEST", "k"), `${length} bytes`).toBe(expected);
  }
});

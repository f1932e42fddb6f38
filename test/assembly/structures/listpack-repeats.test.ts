/** Payloads whose listpack has a field or member twice. */
import { expect } from "bun:test";
import { signed } from "../../support/engine/payload.ts";
import { testEngines } from "../../support/engine/transcript.ts";

const HASH = 16;
const SORTED_SET = 17;

/** Each element is an integer below 128. */
function payload(type: number, elements: readonly number[]): Buffer {
  const length = 7 + 2 * elements.length;
  const listpack = [
    length,
    0,
    0,
    0,
    elements.length,
    0,
    ...elements.flatMap((each) => [each, 1]),
    255,
  ];
  return signed(Uint8Array.from([type, length, ...listpack]));
}

testEngines("values and scores may repeat, fields and members may not", (session) => {
  for (const type of [HASH, SORTED_SET]) {
    const restore = (...elements: number[]): unknown =>
      session.call("RESTORE", "k", 0, payload(type, elements), "REPLACE");
    expect(restore(1, 1, 2, 1, 3, 1)).toBe("OK");
    expect(restore(1, 1, 2, 2, 1, 3)).toEqual({ error: "ERR Bad data format" });
  }
});

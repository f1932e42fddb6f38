import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { crc32 } from "../../../../src/base/hashes/crc32.ts";

test("the standard's check value results, however the bytes are divided", () => {
  const bytes = latin1("123456789");
  for (let at = 0; at <= bytes.length; at++)
    expect(crc32(bytes.subarray(at), crc32(bytes.subarray(0, at), 0))).toBe(0xcbf43926);
});

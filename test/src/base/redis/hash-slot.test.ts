/** The hash slots that the tools compute for keys. */
import { expect, test } from "bun:test";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";

test("the hash slot of a key", () => {
  // The first value is that of the specification, the others are from CLUSTER KEYSLOT of redis-server.
  const keys = ["123456789", "foo", "{foo}bar", "x{foo}", "{}foo", "\xff{a}b"];
  expect(keys.map(keyHashSlot)).toEqual([12739, 12182, 12182, 12182, 9500, 15495]);
});

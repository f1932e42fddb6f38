import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { sha1Hex } from "../../../../src/base/hashes/sha1.ts";

test("each character counts as one byte", () => {
  expect(sha1Hex("a\xff")).toBe(createHash("sha1").update(Buffer.of(0x61, 0xff)).digest("hex"));
});

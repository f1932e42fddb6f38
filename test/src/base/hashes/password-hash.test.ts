import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { passwordHash } from "../../../../src/base/hashes/password-hash.ts";

test("each character counts as one byte", () => {
  expect(passwordHash("\xc3\xa4")).toBe(createHash("sha256").update("ä").digest("hex"));
});

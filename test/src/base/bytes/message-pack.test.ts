import { expect, test } from "bun:test";
import { encode } from "@msgpack/msgpack";
import { checkMessagePack } from "../../../../src/base/bytes/message-pack.ts";

const limits = { depthMax: 2, elementsMax: 4 };

test.each([
  [[1, ["text", 2.5]], undefined],
  [[[[1]]], "tooDeep"],
  [[1, [2, 3, 4]], "tooMany"],
  [[{ name: 1 }], "hasObject"],
])("%j: %p", (value, fault) => {
  expect(checkMessagePack(encode(value), limits)).toBe(fault);
});

test("a list that is only announced counts, and a body that ends early throws", () => {
  expect(checkMessagePack(Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff), limits)).toBe("tooMany");
  expect(() => checkMessagePack(Uint8Array.of(0x92, 1), limits)).toThrow();
});

import { expect, test } from "bun:test";
import { FileSum } from "../../../src/persistence/file-sum.ts";

const bytes = Uint8Array.from({ length: 100 }, (_, index) => index);

test("reads may overlap, and those after a gap do not count", () => {
  const sum = new FileSum();
  for (const start of [0, 90, 10, 0, 25]) sum.add(bytes.subarray(start, start + 20), start);
  expect(sum).toEqual(new FileSum(bytes.subarray(0, 45)));
});

test.each([0, 30, 50, 100])("a sum of 50 bytes is completed for a file of %d", (length) => {
  const content = bytes.subarray(0, length);
  const sum = new FileSum(bytes.subarray(0, 50));
  Array.from(sum.complete({ length, read: (at, max) => content.subarray(at, at + max) }));
  expect(sum).toEqual(new FileSum(content));
});

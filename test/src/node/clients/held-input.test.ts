import { expect, test } from "bun:test";
import { HeldInput } from "../../../../src/node/clients/held-input.ts";

test("small chunks are copied, and come back as one block", () => {
  const held = new HeldInput();
  const chunk = Uint8Array.of(1, 2);
  held.push(chunk);
  held.push(chunk.fill(3));
  expect(held.bytes).toBe(4);
  expect(held.shift()).toEqual(Uint8Array.of(1, 2, 3, 3));
  expect([held.bytes, held.shift()]).toEqual([0, undefined]);
});

test("the order stays around a large chunk, and a block that was taken does not change", () => {
  const held = new HeldInput();
  held.push(Uint8Array.of(1));
  held.push(new Uint8Array(100_000));
  const first = held.shift();
  held.push(Uint8Array.of(2));
  expect(held.bytes).toBe(100_001);
  expect([first, held.shift()?.length, held.shift()]).toEqual([
    Uint8Array.of(1),
    100_000,
    Uint8Array.of(2),
  ]);
});

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { withJoinedSegments } from "../../build/data-segments.ts";
import { buildStale, serverEnginePath, serverModules } from "../../build/wasm.ts";
import { headerBytes, signed, sizedAt, unsignedAt } from "../../build/wasm-bytes.ts";

const section = (id, ...bytes) => [id, bytes.length, ...bytes];

/** Returns a module that exports a memory as `m`. A segment is an address and its bytes. */
function moduleWith(...segments) {
  const data = segments.flatMap(([address, ...bytes]) => [
    ...[0, 0x41, ...signed(BigInt(address)), 0x0b],
    ...[bytes.length, ...bytes],
  ]);
  return Buffer.from([
    ...Buffer.from("\0asm\x01\0\0\0"),
    ...section(5, 1, 0, 1),
    ...section(7, 1, 1, "m".charCodeAt(0), 2, 0),
    ...section(12, segments.length),
    ...section(11, segments.length, ...data),
  ]);
}

function memoryOf(module) {
  return Buffer.from(new WebAssembly.Instance(new WebAssembly.Module(module)).exports.m.buffer);
}

test("close segments become one, and the memory begins with the same bytes", () => {
  const module = moduleWith([100, 1, 2], [105, 3], [106, 4], [9000, 5]);
  const result = withJoinedSegments(module);
  expect(result).toEqual(moduleWith([100, 1, 2, 0, 0, 0, 3, 4], [9000, 5]));
  expect(memoryOf(result).equals(memoryOf(module))).toBe(true);
});

test("the engine has few segments", async () => {
  await buildStale(serverModules);
  const engine = readFileSync(serverEnginePath());
  let at = headerBytes;
  while (engine[at] !== 11) at = sizedAt(engine, at + 1).end;
  expect(unsignedAt(sizedAt(engine, at + 1).bytes, 0).value).toBeLessThan(100);
});

/** Every Bloom call of the package `redis`. */
import { expect } from "bun:test";
import { RESP_TYPES } from "redis";
import { expectAllTried } from "./offered.ts";

export async function expectBloomCalls(client): Promise<void> {
  const key = "seen";
  const copy = "seen:copy";
  for (const each of [key, copy]) await client.del(each);
  const info = {
    Capacity: 10,
    Size: 192,
    "Number of filters": 2,
    "Number of items inserted": 4,
    "Expansion rate": 4,
  };
  const calls = [
    ["reserve", [key, 0.001, 2, { EXPANSION: 4 }], "OK"],
    ["add", [key, "a"], true],
    ["mAdd", [key, ["a", "b"]], [false, true]],
    ["insert", [key, ["b", "c", "d"], { NOCREATE: true }], [false, true, true]],
    ["exists", [key, "e"], false],
    ["mExists", [key, ["a", "e"]], [true, false]],
    ["card", [key], 4],
    ["info", [key], info],
  ];
  for (const [name, args, result] of calls)
    expect(await client.bf[name](...args), name).toEqual(result);

  const binary = client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }).bf;
  for (let part = await binary.scanDump(key, 0); part.iterator !== 0;) {
    expect(await client.bf.loadChunk(copy, part.iterator, part.chunk)).toBe("OK");
    part = await binary.scanDump(key, part.iterator);
  }
  expect(await client.bf.mExists(copy, ["a", "d", "e"])).toEqual([true, true, false]);
  expectAllTried(client.bf, [...calls.map(([name]) => name), "scanDump", "loadChunk"]);
}

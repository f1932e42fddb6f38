/** Damaged texts, paths and payloads. None may trap or leak, and `JSON.parse` says which texts are valid. */
import { expect } from "bun:test";
import { isUtf8 } from "node:buffer";
import { Prng } from "../../../../src/base/prng.ts";
import { type Session, sound } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { bytes, float64, length, text } from "../../../support/engine/rdb-file.ts";
import { randomPath, randomValue } from "./random.ts";

const pieces = [
  ..."{}[]\",:.-+0eE\\'$@?*()!<= \t\0",
  "\\u",
  "\\ud83d",
  "\\udc00",
  "e400",
  "9".repeat(20),
  "&&",
  ".*",
  "..",
  "\xf0\x9f",
  "\xd8\x54\x42",
  "\x9f",
  "\xff",
];

/** The value of a key in a file, with one string. */
export function moduleValue(version: number, content: string | Uint8Array, ...more): Buffer {
  return bytes(length(0x45e25238df912c00n + BigInt(version)), 5, text(content), ...more, 0);
}

export function cborOf(value): Buffer {
  const head = (major: number, count: number) =>
    count < 24
      ? bytes(major * 32 + count)
      : bytes(major * 32 + 27, Buffer.from(count.toString(16).padStart(16, "0"), "hex"));
  if (value === null || typeof value === "boolean")
    return bytes(value === null ? 0xf6 : 0xf4 + +value);
  if (Number.isInteger(value)) return value < 0 ? head(1, -1 - value) : head(0, value);
  if (typeof value === "number") return bytes(0xfb, float64(value).reverse());
  if (typeof value === "string")
    return bytes(head(3, Buffer.byteLength(value)), Buffer.from(value));
  if (Array.isArray(value)) return bytes(head(4, value.length), ...value.map(cborOf));
  return bytes(head(5, Object.keys(value).length), ...Object.entries(value).flat().map(cborOf));
}

function damaged(prng: Prng, whole: string | Buffer): Buffer {
  let result = Buffer.from(whole);
  do {
    const at = prng.below(result.length + 1);
    const piece = prng.pick([prng.pick(pieces), prng.below(256), "", result.subarray(at, at + 9)]);
    const added = Array(prng.chance(0.03) ? 200 : 1).fill(piece);
    result = bytes(
      result.subarray(0, at),
      ...added,
      result.subarray(at + prng.below(prng.chance(0.05) ? 999 : 2)),
    );
  } while (prng.chance(0.4));
  return result;
}

function parsed(content: Buffer) {
  try {
    return isUtf8(content) ? JSON.parse(content.toString()) : undefined;
  } catch {
    return undefined;
  }
}

export function runFuzz(session: Session, seed: number, rounds: number): void {
  const prng = new Prng(seed);
  const read = () => parsed(bytes(session.call("JSON.GET", "k")));
  const restore = (value) => session.call("RESTORE", "k", 0, signed(bytes(7, value)), "REPLACE");
  const usedMemory = () => {
    // Large replies and requests give the engine's regions their first size back.
    session.call("SET", "k", new Prng(1).bytes(1_100_000));
    session.call("DUMP", "k");
    session.call("SET", "k", "v");
    restore(bytes(0));
    return session.engine.usedMemory;
  };
  const before = usedMemory();
  for (let round = 0; round < rounds; round++) {
    const value = randomValue(prng, prng.below(4));
    expect(restore(moduleValue(4, cborOf(value)))).toBe("OK");
    const command = prng.pick([
      ["GET"],
      ["DEL"],
      ["SET", "[1]"],
      ["MERGE", '{"a":{}}'],
      ["ARRPOP"],
      ["NUMPOWBY", "3"],
    ]);
    expect(read()).toEqual(value);
    session.call(`JSON.${command[0]}`, "k", damaged(prng, randomPath(prng)), ...command.slice(1));
    const content = damaged(prng, JSON.stringify(value));
    const reply = session.call("JSON.SET", "k", "$", content);
    if (reply === "OK") expect([read()], `seed ${seed}`).toStrictEqual([parsed(content)]);
    else if (parsed(content) !== undefined)
      expect(reply.error).toMatch(/surrogate|out of range|recursion/);
    for (const each of [
      moduleValue(4, damaged(prng, cborOf(value))),
      damaged(prng, moduleValue(3, Buffer.from(JSON.stringify(value)))),
    ])
      if (restore(each) === "OK") expect(read(), `seed ${seed}`).not.toBeUndefined();
    if (round % 100 === 0) expect(sound(session.instance)).toBe(true);
  }
  expect(usedMemory(), `seed ${seed}`).toBe(before);
}

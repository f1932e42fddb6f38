/** Settings and random commands that the tests of lists share. */

import * as fc from "fast-check";
import { Setting } from "../../../assembly/settings.ts";
import { between, commandOf, listOf, repeated, weighted } from "../run/property.ts";
import type { Instance } from "./harness.ts";

export function limit(instance: Instance, fill: number, packedThreshold = 0): void {
  instance.engine.setSetting(Setting.ListMaxListpackSize, fill);
  instance.engine.setSetting(Setting.QuicklistPackedThreshold, packedThreshold);
}

const words = ["a", "b", "1", "-5", "70000", "", "12345678901", "x".repeat(25), "y".repeat(90)];

export const listElements: fc.Arbitrary<string> = weighted(
  [14, fc.constantFrom(...words)],
  [3, fc.tuple(fc.integer(), fc.nat(31)).map(([value, shift]) => String(value >> shift))],
  [2, repeated("abc", 99)],
  [1, repeated("abc", 2999)],
);

export const listKeys = ["l0", "l1", "l2"];
const key = fc.constantFrom(...listKeys);
const index = between(-15, 14);
const side = fc.constantFrom("left", "right");

export const listCommands: fc.Arbitrary<string[]> = weighted(
  [4, commandOf(fc.constantFrom("rpush", "lpush"), key, listOf(listElements, 5, 1))],
  [2, commandOf(fc.constantFrom("lpop", "rpop"), key, listOf(fc.nat(7), 1))],
  [1, commandOf("llen", key)],
  [1, commandOf("lindex", key, index)],
  [1, commandOf("lrange", key, index, index)],
  [1, commandOf("ltrim", key, fc.nat(2), between(-3, -1))],
  [2, commandOf(fc.constantFrom("lset", "lrem"), key, index, listElements)],
  [3, commandOf("linsert", key, fc.constantFrom("after", "before"), listElements, listElements)],
  [1, commandOf("lpos", key, listElements, fc.oneof(between(1, 3), fc.constant(-1)))],
  [2, commandOf("lmove", key, key, side, side)],
);

/** Returns the command to send. LPOS is sent with COUNT 0, so that it returns all matches from its rank on. */
export function asSent(args: readonly string[]): string[] {
  if (args[0] !== "lpos") return [...args];
  return [args[0], args[1]!, args[2]!, "rank", args[3]!, "count", "0"];
}

export const limits = [
  [-2, 0],
  [-1, 0],
  [1, 0],
  [3, 0],
  [5, 20],
  [-2, 60],
  [0, 0],
] as const;

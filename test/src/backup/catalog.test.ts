import { expect, test } from "bun:test";
import { dwarfs } from "../../../src/backup/catalog.ts";

function backupOf(keysBySlots: Record<string, number>) {
  const files = Object.entries(keysBySlots).map(([slots, keys]) => ({ slots, keys, bytes: keys }));
  return { manifest: { files } };
}

test("the loss of a shard is noticed after its slots have moved, but a mere move is no loss", () => {
  const whole = backupOf({ "0-2": 100, "3-5": 100, "6-8": 100 });
  expect(dwarfs(whole, backupOf({ "0-2": 100, "3-8": 110 }))).toBe(true);
  expect(dwarfs(whole, backupOf({ "0-1": 70, "2-3": 70, "4-8": 70 }))).toBe(true);
  expect(dwarfs(whole, backupOf({ "0-4": 150, "5-8": 140 }))).toBe(false);
});

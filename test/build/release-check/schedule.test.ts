import { expect, test } from "bun:test";
import { canRunTogether, runSideBySide } from "../../../build/release-check/schedule.ts";

test.each([
  ["machine", 2, true],
  ["machine little", 2, false],
  ["core core core little", 2, true],
  ["core core core core", 2, false],
  ["core core core core", 4, true],
  ["quiet quiet little", 2, true],
  ["quiet core", 2, false],
  ["little little little little little quiet", 2, false],
  ["core ".repeat(9).trim(), 64, false],
])("%s on %d cores: %p", (needs, cores, expected) => {
  expect(canRunTogether(needs.split(" "), cores)).toBe(expected);
});

test("a later part fills the room that an earlier one cannot use, with its own ports", async () => {
  const parts = ["machine", "core", "core", "little", "quiet"].map((needs) => ({ needs }));
  const events = [];
  await runSideBySide(parts, 1, async ({ needs }, worker) => {
    events.push(`+${needs}${worker}`);
    await new Promise(setImmediate);
    events.push(`-${needs}${worker}`);
  });
  expect(events.join(" ")).toBe(
    "+machine1 -machine1 +core1 +little2 -core1 +core1 -little2 -core1 +quiet1 -quiet1",
  );
});

test("after an error, running parts end first, and no other begins", async () => {
  const parts = ["core", "little", "machine"].map((needs) => ({ needs }));
  const ended = [];
  const run = runSideBySide(parts, 2, async ({ needs }) => {
    if (needs === "core") throw new Error("broken");
    await new Promise(setImmediate);
    ended.push(needs);
  });
  await expect(run).rejects.toThrow("broken");
  expect(ended).toEqual(["little"]);
});

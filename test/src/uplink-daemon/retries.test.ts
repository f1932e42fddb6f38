import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { Retries } from "../../../src/uplink-daemon/retries.ts";

afterEach(() => mock.restore());

/** Plays a day in which each attempt fails, and returns their number. */
function attemptsInADay(keyCount: number, fail) {
  let nowMs = 0;
  let attempts = 0;
  spyOn(performance, "now").mockImplementation(() => nowMs);
  const retries = new Retries(5000);
  const keys = Array.from({ length: keyCount }, () => ({}));
  for (; nowMs < 86_400_000; nowMs += 5000) {
    retries.release(keys, nowMs);
    for (const key of keys.filter(({ failure }) => !failure?.isPaused)) {
      fail(retries, key);
      attempts++;
    }
  }
  return attempts;
}

const full = { end: "centre", retryGroup: "OOM" };

test.each([
  [20, 700],
  [1, 17_000],
])("%d refused keys that waste %d bytes each time cost less than 2 MB a day", (keys, bytes) => {
  const attempts = attemptsInADay(keys, (retries, key) => retries.fail(key, full, bytes));
  expect(attempts * bytes).toBeWithin(500_000, 2_000_000);
});

test("a key that the centre always evicts is sent six times on the first day", () => {
  expect(attemptsInADay(1, (retries, key) => retries.onErased(key, "evicted"))).toBe(6);
});

test("one key that gets in releases the others with its cause", () => {
  const retries = new Retries(5000);
  const keys = [{}, {}, {}];
  for (const [at, key] of keys.entries())
    retries.fail(key, { ...full, retryGroup: `${at < 2}` }, 0);
  retries.succeed(keys[0]);
  expect(retries.release(keys, 0)).toEqual([keys[1]]);
});

test.each([false, true])(
  "after refused writes, a key releases the others only with a write (%p)",
  (hasWritten) => {
    const retries = new Retries(5000);
    const [first, other] = [{}, {}];
    for (const key of [first, other]) retries.fail(key, { ...full, isOfWrite: true }, 0);
    retries.succeed(first, hasWritten);
    expect(retries.release([other], 0)).toHaveLength(hasWritten ? 1 : 0);
  },
);

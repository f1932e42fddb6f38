import { expect, test } from "bun:test";
import { contradictions, listContradictions } from "./linearizable.ts";

/** `w1:a 0-5` has made version 1 with the value a. An end of `?` is that of no reply. */
function historyOf(text: string) {
  return text.split(", ").map((each) => {
    const [, kind, version, value, began, ended] = /(\w)(\d)(?::(\w))? (\d)-(.)/.exec(each)!;
    const endedMs = ended === "?" ? Infinity : +ended;
    return { who: "", beganMs: +began, endedMs, version: +version, writes: kind === "w", value };
  });
}

test.each([
  ["reads during a write", "w1 0-5, r0 1-2, r1 3-4", 0],
  ["a write without a reply that takes effect late", "w1:a 0-?, r0 1-2, r1:a 8-9", 0],
  ["a write without a reply that has no effect", "w1:a 0-?, w1:b 1-2, r1:b 3-4", 0],
  ["a stale read", "w1 0-1, r0 2-3", 1],
  ["a read that goes back", "w1 0-9, r1 1-2, r0 3-4", 1],
  ["a read from the future", "r1 0-1, w1 2-3", 1],
  ["two winners of one compare-and-set", "w1:a 0-5, w1:b 0-5", 2],
  ["a value that is replaced without a write", "w1:a 0-1, r1:b 2-3", 1],
  ["a value that nobody has written", "r1:a 0-1", 1],
])("%s", (_, text, count) => {
  expect(contradictions(historyOf(text))).toHaveLength(count);
});

test.each([
  ["its end", ["a", "b"], false, 0],
  ["a stale end", ["a"], false, 1],
  ["another order", ["b", "a", "c"], false, 1],
  ["a length that it never had", 4, false, 1],
  ["a push at its place", 3, "c", 0],
  ["a push at the place of another", 3, "d", 1],
])("after the second push to a list: %s", (_, reply, pushed, count) => {
  const push = { who: "", beganMs: 0, endedMs: 1, reply: 2, pushed: "b" };
  const next = { who: "", beganMs: 2, endedMs: 3, reply, pushed };
  expect(listContradictions([push, next], ["a", "b", "c"])).toHaveLength(count);
});

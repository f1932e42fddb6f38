import { expect, test } from "bun:test";
import { AclLog, type Denied } from "../../../src/acl/log.ts";

function denied(object: string, others: Partial<Denied> = {}): Denied {
  return {
    reason: "key",
    context: "toplevel",
    object,
    username: "ann",
    clientInfo: "id=1",
    ...others,
  };
}

const shown = (log: AclLog): string[] =>
  log.entries.map(({ object, count }) => `${object} ${count}`);

test("a repeated denial moves to the front, and keeps its ID and first time", () => {
  const log = new AclLog();
  log.add(denied("a"), 1000, 128);
  log.add(denied("b"), 2000, 128);
  log.add(denied("a", { clientInfo: "id=2" }), 61_000, 128);
  expect(shown(log)).toEqual(["a 2", "b 1"]);
  expect(log.entries[0]).toMatchObject({
    id: 0,
    createdMs: 1000,
    updatedMs: 61_000,
    clientInfo: "id=2",
  });
});

test.each([
  ["after more than a minute", {}, 60_001],
  ["of another user", { username: "bob" }, 0],
  ["in another context", { context: "lua" }, 0],
  ["for another reason", { reason: "channel" }, 0],
] as const)("a denial %s gets its own entry", (_, others, nowMs) => {
  const log = new AclLog();
  log.add(denied("a"), 0, 128);
  log.add(denied("a", others), nowMs, 128);
  expect(shown(log)).toEqual(["a 1", "a 1"]);
});

test("only the latest ten entries are searched for an equal one", () => {
  const log = new AclLog();
  for (const object of "abcdefghijkba") log.add(denied(object), 0, 128);
  expect(shown(log).slice(0, 2)).toEqual(["a 1", "b 2"]);
});

test("the totals include entries that were dropped or cleared", () => {
  const log = new AclLog();
  for (const object of "abc") log.add(denied(object), 0, 2);
  expect(shown(log)).toEqual(["c 1", "b 1"]);
  log.clear();
  expect([shown(log), [...log.counts]]).toEqual([[], [["key", 3]]]);
});

/** Tests that SCAN cursors fit a C `int`, and that continuing from another process's cursor skips no keys. */

import { expect, test } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { Session, startOneEngine } from "../../../support/engine/harness.ts";
import { batch } from "../../../support/engine/keyspace.ts";
import { testEngines } from "../../../support/engine/transcript.ts";

type Page = [cursor: string, elements: string[]];

const names = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => `${prefix}${index}`).sort();

function fill(session: Session, keys: string[]): string[] {
  for (let at = 0; at < keys.length; at += 1000)
    batch(
      session,
      keys.slice(at, at + 1000).map((key) => ["SET", key, "v"]),
    );
  return keys;
}

/** Reads a number as glibc's `atoi` does, which keeps the lowest 32 bits. */
const atoi = (text: string) => Number(BigInt.asIntN(32, BigInt(text)));

/** Returns the pages of a walk, in the loop of a C program unless `parse` is given. */
function pages(session: Session, command: string[], start = 0, parse = atoi): string[][] {
  const found: string[][] = [];
  let cursor = start;
  do {
    const [next, elements] = session.call(...command, String(cursor)) as Page;
    found.push(elements);
    cursor = parse(next);
    if (found.length > 100_000) throw new Error("The walk does not end");
  } while (cursor > 0);
  return found;
}

testEngines("a loop with atoi gets each key once, in small pages", (session) => {
  const keys = fill(session, [...names("k", 100), ...names("{a}", 1500), ...names("{b}", 20_000)]);
  const found = pages(session, ["SCAN"]);
  expect(found.flat().sort()).toEqual(keys);
  expect(Math.max(...found.map((page) => page.length))).toBeLessThan(50);
});

testEngines("a walk that deletes its keys neither restarts nor misses any", (session) => {
  const kept = fill(session, names("k", 100));
  const deleted = fill(session, names("{a}", 5000));
  const found: string[] = [];
  let cursor = 0;
  do {
    const [next, keys] = session.call("SCAN", String(cursor), "COUNT", "1") as Page;
    found.push(...keys);
    session.call("DEL", "none", ...keys.filter((key) => key.startsWith("{a}")));
    cursor = atoi(next);
  } while (cursor > 0);
  expect(found.sort()).toEqual([...kept, ...deleted]);
});

testEngines("a loop with atoi gets each member once", (session) => {
  const members = names("m", 2000);
  session.call("SADD", "SSCAN", ...members);
  session.call("HSET", "HSCAN", ...members.flatMap((member) => [member, "1"]));
  session.call("ZADD", "ZSCAN", ...members.flatMap((member) => ["1", member]));
  for (const name of ["SSCAN", "HSCAN", "ZSCAN"]) {
    const found = pages(session, [name, name]).flat();
    expect(found.filter((word) => word !== "1").sort()).toEqual(members);
    expect(session.call(name, name, "3000000000")).toEqual(["0", []]);
  }
});

testEngines("a cursor that this process cannot have replied restarts the walk", (session) => {
  const keys = fill(session, names("k", 100));
  const withinSlot = 2 ** 23 + 9000;
  for (const start of [5158255722496, 2 ** 14 + 9000, withinSlot])
    expect(pages(session, ["SCAN"], start).flat().sort()).toEqual(keys);
});

test.each([300, 20_000])(
  "a walk that moves to another process misses none of %d keys",
  async (count) => {
    const [first, second] = await Promise.all(
      [1, 2].map(async (seed) => new Session(await startOneEngine(16, seed))),
    );
    const keys = names("{a}", count);
    for (const session of [first, second]) {
      fill(session, keys);
      session.engine.setSetting(Setting.ClusterEnabled, 1);
    }
    // The second process has replied cursors of its own for this slot.
    pages(second, ["SCAN"]);
    const [cursor, found] = first.call("SCAN", "0", "COUNT", count / 2) as Page;
    const rest = pages(second, ["SCAN"], atoi(cursor)).flat();
    expect(new Set([...found, ...rest]).size).toBe(count);
  },
);

testEngines(
  "a forwarding link gets long cursors, except those that reach its client",
  (session) => {
    const keys = fill(session, names("{a}", 300));
    session.instance.engine.setClientFlag(session.handle, ClientFlag.Forwarded, true);
    const [next, first] = session.call("SCAN", "0") as Page;
    expect(Math.floor(Number(next) / 2 ** 32)).toBe(keyHashSlot("a"));
    expect([first, ...pages(session, ["SCAN"], Number(next), Number)].flat().sort()).toEqual(keys);
    session.call("MULTI");
    session.call("SCAN", "0");
    expect(Number((session.call("EXEC") as [Page])[0][0])).toBeLessThan(2 ** 31);
  },
);

/** The engine's foundations, seen through commands: byte strings, regions, clients, counters and random numbers. */
import { expect, test } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Session, startEngines } from "../../support/engine/harness.ts";
import { effects } from "../../support/engine/streams.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines(
  "keys that differ in one byte are distinct, at every length and position",
  (session) => {
    const keys = new Set<string>();
    for (let length = 1; length <= 40; length++) {
      for (let at = 0; at <= length; at++)
        keys.add(`${"a".repeat(at)}b`.padEnd(length, "a").slice(0, length));
    }
    session.call("MSET", ...[...keys].flatMap((key) => [key, key]));
    expect(session.call("MGET", ...keys)).toEqual([...keys]);
    for (const key of keys) session.call("ZADD", "z", 0, key);
    expect(session.call("ZRANGE", "z", 0, -1)).toEqual([...keys].sort());
  },
);

testEngines("regions grow for many arguments and for a large reply and journal", (session) => {
  session.engine.setSetting(Setting.Journal, 1);
  const items = Array.from({ length: 5000 }, (_, index) => String(index).padEnd(300, "."));
  expect(session.call("RPUSH", "l", ...items)).toBe(items.length);
  expect(effects(session)).toEqual([`RPUSH l ${items.join(" ")}`]);
  expect(session.call("LRANGE", "l", 0, -1)).toEqual(items);
});

testEngines("each client has its own database and unfinished input, and frees them", (session) => {
  // A database gets its tables when it is first selected.
  session.feed(Buffer.from("SELECT 3\r\nSELECT 0\r\n")).raw();
  const before = session.engine.usedMemory;
  const other = new Session(session.instance).feed(Buffer.from("SELECT 3\r\nECHO un"));
  expect(session.call("ECHO", "mine")).toBe("mine");
  expect(other.feed(Buffer.from("finished\r\nECHO lost")).replies()).toEqual(["OK", "unfinished"]);
  expect([session.database, other.database]).toEqual([0, 3]);
  other.free();
  session.call("PING");
  expect(session.engine.usedMemory).toBe(before);
});

testEngines("commands, hits, misses and errors are counted", (session) => {
  session.feed(Buffer.from("SET k v\r\nMGET k k missing\r\nINCR k\r\n"));
  const stats = [Stat.Commands, Stat.KeyspaceHits, Stat.KeyspaceMisses, Stat.ErrorReplies];
  expect(stats.map((stat) => session.engine.counters.stat(stat))).toEqual([3, 2, 1, 1]);
});

test("random choices follow from the seed", async () => {
  const draws = async (seed: number): Promise<unknown[]> =>
    (await startEngines(1, seed)).map((instance) => {
      const session = new Session(instance);
      session.call("SADD", "s", ..."0123456789");
      return session.call("SRANDMEMBER", "s", -50);
    });
  const first = await draws(1);
  expect(await draws(1)).toEqual(first);
  expect(await draws(2)).not.toEqual(first);
});

/** A writable replica expires what its own clients wrote. */
import { beforeAll, expect, test } from "bun:test";
import { ClientFlag, Stat } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { encode, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("a writable replica deletes expired keys of its own clients, and none of its primary", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    engine.setSetting(Setting.Replica, 1);
    const client = new Session(instance);
    const link = new Session(instance, { flags: ClientFlag.Primary });
    const soon = `${client.nowMs + 10}`;
    for (const argv of [
      ["SET", "set", "v", "PXAT", soon],
      ["SET", "kept", "v", "PXAT", soon],
      ["PERSIST", "kept"],
      ["RPUSH", "list", "v"],
      ["PEXPIREAT", "list", soon],
      ["COPY", "set", "copy"],
      ["SET", "moved", "v", "PXAT", soon],
      ["MOVE", "moved", "3"],
      ["SET", "old", "v", "PXAT", soon],
      ["RENAME", "old", "renamed"],
      ["SET", "taken over", "v", "PXAT", soon],
    ]) {
      client.call(...argv);
    }
    link.feed(encode(["SET", "primary's", "v", "PXAT", soon]));
    link.feed(encode(["SET", "taken over", "v", "PXAT", soon]));
    const expire = (nowMs: number): number => {
      while (engine.expireCycle(nowMs, 100) > 0);
      return engine.counters.stat(Stat.ReplicaKeys);
    };
    // Five keys remain recorded: `kept` has no expiry time, `moved` and `old` no longer exist in database 0, and the
    // primary has set `taken over`.
    expect(expire(client.nowMs)).toBe(5);
    expect(expire(client.nowMs + 1_000)).toBe(0);
    expect([0, 3].map((index) => engine.keyCount(index))).toEqual([3, 0]);
    expect(sound(instance)).toBe(true);
    // Keys loaded by a full synchronization belong to the primary.
    client.call("SET", "again", "v", "PXAT", soon);
    engine.flush(-1, false);
    expect(engine.counters.stat(Stat.ReplicaKeys)).toBe(0);
    engine.setSetting(Setting.Replica, 0);
  }
});

test("a writable replica deletes expired fields of its own clients, and no others", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    engine.setSetting(Setting.Replica, 1);
    const client = new Session(instance);
    const link = new Session(instance, { flags: ClientFlag.Primary });
    const soon = `${client.nowMs + 10}`;
    const expireAt = (session: Session, key: string, ...fields: string[]): void => {
      session.feed(encode(["HPEXPIREAT", key, soon, "FIELDS", `${fields.length}`, ...fields]));
      session.replies();
    };
    const many = Array.from({ length: 600 }, (_, index) => `f${index}`);
    for (const key of ["mixed", "own", "old", "taken over"]) {
      link.feed(encode(["HSET", key, "own", "1", "primary's", "1", "lasting", "1"]));
    }
    link.feed(encode(["HSET", "large", ...many.flatMap((field) => [field, "1"])]));
    expireAt(link, "mixed", "primary's");
    expireAt(client, "mixed", "own");
    expireAt(client, "own", "own", "primary's", "lasting");
    expireAt(client, "large", ...many.slice(1));
    // After RENAME, the fields must still be found under the new name.
    expireAt(client, "old", "own", "primary's");
    client.call("RENAME", "old", "renamed");
    expireAt(client, "taken over", "own");
    expireAt(link, "taken over", "own");
    client.nowMs += 1_000;
    for (let round = 0; round < 20; round++) engine.expireCycle(client.nowMs, 1_000);
    expect(engine.counters.stat(Stat.ReplicaKeys)).toBe(0);
    const lengths = ["mixed", "own", "large", "renamed", "taken over"].map((key) => [
      key,
      client.call("HLEN", key),
    ]);
    expect(lengths).toEqual([
      ["mixed", 2],
      ["own", 0],
      ["large", 1],
      ["renamed", 1],
      ["taken over", 3],
    ]);
    expect(sound(instance)).toBe(true);
    engine.setSetting(Setting.Replica, 0);
  }
});

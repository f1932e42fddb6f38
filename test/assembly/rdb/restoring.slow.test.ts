/** RESTORE of large values in slices: other clients run in between, and whatever ends it leaves nothing behind. */

import { beforeAll, describe, expect, test } from "bun:test";
import { ClientFlag, LoadStatus, Stat, Yield } from "../../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { type Reply, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { firstOf } from "../../support/run/effort.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const members = Array.from({ length: 30_000 }, (_, index) => `member ${index}`);

for (const instance of firstOf(1, await startEngines())) {
  const { engine, name } = instance;
  const client = new Session(instance);
  const other = new Session(instance);

  const dump = (key: string): Buffer => Buffer.from(client.call("DUMP", key) as string, "latin1");

  /** Begins a command, and returns after its first slice. */
  function begin(session: Session, ...argv: (string | number | Uint8Array)[]): void {
    session.stopsAtSlices = true;
    expect(session.call(...argv)).toBeUndefined();
    expect(session.parkedOn).toBe(Yield.Slice);
  }

  function finish(session: Session): Reply | undefined {
    while (session.parkedOn === Yield.Slice) session.resume();
    session.stopsAtSlices = false;
    return session.replies()[0];
  }

  describe(`RESTORE in slices (${name})`, () => {
    client.call("SADD", "set", ...members);
    client.call("RPUSH", "list", ...members);
    client.call("HSET", "hash", ...members);
    client.call("ZADD", "zset", ...members.flatMap((member, index) => [index, member]));
    for (let index = 0; index < 1000; index++) client.call("XADD", "stream", "*", "field", index);
    client.call("SET", "string", "x".repeat(1_500_000));
    const set = dump("set");

    test("every type has the same value afterwards", () => {
      const digest = engine.debug.digest();
      for (const key of ["set", "list", "hash", "zset", "stream", "string"]) {
        const payload = dump(key);
        client.call("DEL", key);
        const before = client.slices;
        expect(client.call("RESTORE", key, 0, payload)).toBe("OK");
        if (key !== "stream") expect(client.slices - before).toBeGreaterThan(0);
      }
      expect(engine.debug.digest()).toBe(digest);
    });

    test("other clients run meanwhile, and a second RESTORE waits for its turn", () => {
      begin(client, "RESTORE", "first", 0, set);
      expect(other.call("EXISTS", "first")).toBe(0);
      expect(other.call("SADD", "other", ...members.slice(0, 2000))).toBe(2000);
      begin(other, "RESTORE", "second", 0, set);
      other.resume();
      expect(other.parkedOn).toBe(Yield.Slice);
      expect(finish(client)).toBe("OK");
      expect(finish(other)).toBe("OK");
      expect(client.call("SINTERCARD", 2, "first", "second")).toBe(members.length);
    });

    test("a transaction and the primary's stream do not wait", () => {
      client.call("DEL", "first", "second");
      begin(client, "RESTORE", "first", 0, set);
      other.call("MULTI");
      other.call("RESTORE", "second", 0, set);
      expect(other.call("EXEC")).toEqual(["OK"]);
      const primary = new Session(instance, { flags: ClientFlag.Primary | ClientFlag.Internal });
      primary.call("RESTORE", "third", 0, set);
      expect(finish(client)).toBe("OK");
      expect(client.call("SINTERCARD", 3, "first", "second", "third")).toBe(members.length);
      primary.free();
    });

    test("nothing is left of a client that closes, and of a key that was created meanwhile", () => {
      client.call("DEL", "first");
      while (engine.lazyFree(100_000) > 0);
      const memory = engine.usedMemory;
      const gone = new Session(instance);
      begin(gone, "RESTORE", "first", 0, set);
      gone.resume();
      gone.resume();
      gone.free();
      begin(client, "RESTORE", "first", 0, set);
      client.resume();
      other.call("SET", "first", 1);
      expect(finish(client)).toEqual({ error: "BUSYKEY Target key name already exists." });
      other.call("DEL", "first");
      expect(engine.usedMemory - memory).toBeLessThan(100_000);
      expect(sound(instance)).toBe(true);
    });

    test("a command that is refused after some slices does not block the next one", () => {
      client.call("DEL", "first", "second");
      begin(client, "RESTORE", "first", 0, set);
      for (let slice = 0; slice < 3; slice++) client.resume();
      engine.setSetting(Setting.Gates, Gate.ReadOnlyReplica);
      const error = "READONLY You can't write against a read only replica.";
      expect(finish(client)).toEqual({ error });
      engine.setSetting(Setting.Gates, 0);
      expect(other.call("RESTORE", "second", 0, set)).toBe("OK");
      expect(client.call("RESTORE", "first", 0, dump("list"))).toBe("OK");
      expect(client.call("LLEN", "first")).toBe(members.length);
    });

    test("maxmemory is checked only before the first slice, as in Redis", () => {
      client.call("DEL", "first");
      // While there is deleted data to free, commands that need memory run.
      while (engine.lazyFree(100_000) > 0);
      engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.NoEviction);
      begin(client, "RESTORE", "first", 0, set);
      engine.setSetting(Setting.MaxMemory, engine.counters.stat(Stat.UsedMemory));
      engine.setSetting(Setting.Gates, Gate.MaxMemory);
      expect(finish(client)).toBe("OK");
      const error = "OOM command not allowed when used memory > 'maxmemory'.";
      expect(client.call("RESTORE", "second", 0, set, "REPLACE")).toEqual({ error });
      engine.setSetting(Setting.Gates, 0);
      engine.setSetting(Setting.MaxMemory, 0);
    });

    test("a file that is loaded meanwhile is complete, and the command begins again", () => {
      client.call("DEL", "first", "second");
      const digest = engine.debug.digest();
      const file = snapshotOf(engine);
      for (const closes of [true, false]) {
        const session = new Session(instance);
        begin(session, "RESTORE", "first", 0, set);
        for (let slice = 0; slice < 3; slice++) session.resume();
        engine.flush(-1, false);
        engine.rdbReader.begin(NOW);
        // Ends within a large value.
        for (let at = 0; at < file.length; at += 50_000) {
          engine.rdbReader.push(file.subarray(at, at + 50_000));
          if (closes && at === 50_000) session.free();
        }
        expect(engine.rdbReader.push(file.subarray(0, 0))).toBe(LoadStatus.Done);
        engine.rdbReader.end();
        expect(engine.debug.digest()).toBe(digest);
        if (!closes) expect(finish(session)).toBe("OK");
      }
      expect(client.call("SCARD", "first")).toBe(members.length);
    });
  });
}

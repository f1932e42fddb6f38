/** Small databases take little memory, empty ones none, and nothing uses their tables after they were freed. */
import { describe, expect, test } from "bun:test";
import { ClientFlag, LoadStatus, Stat } from "../../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import type { MovingKey } from "../../../src/engine/key-transfer.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { entry } from "../../support/engine/unit-module.ts";
import { seeded } from "../../support/run/seed.ts";

const DATABASES = 1025;

/** Runs commands that are separated by semicolons as one pipeline. */
function run(session: Session, commands: string) {
  return batch(
    session,
    commands.split("; ").map((command) => command.split(" ")),
  );
}

function inEachDatabase(session: Session, commands: string) {
  const all = Array.from({ length: DATABASES }, (_, index) => `SELECT ${index}; ${commands}`);
  return run(session, all.join("; "));
}

for (const instance of await startEngines(DATABASES)) {
  const { engine, name } = instance;
  const startupBytes = engine.counters.stat(Stat.TableMemory);
  const tableBytes = (): number => engine.counters.stat(Stat.TableMemory) - startupBytes;

  /** Defines a test after which the databases must take no memory. */
  const endsEmpty = (title: string, body: (session: Session) => void): void => {
    test(title, () => {
      engine.setSetting(Setting.MaxMemory, 0);
      engine.flush(-1, false);
      const session = new Session(instance);
      body(session);
      while (engine.lazyFree(1000) > 0);
      session.call("PING");
      expect(tableBytes()).toBe(0);
      expect(sound(instance)).toBe(true);
      session.free();
    });
  };

  const limitMemory = (bytes: number, policy: MaxMemoryPolicy): void => {
    engine.setSetting(Setting.MaxMemoryPolicy, policy);
    engine.setSetting(Setting.EvictionTenacity, 100);
    engine.setSetting(Setting.MaxMemory, bytes);
    engine.setSetting(Setting.Gates, Gate.MaxMemory);
  };

  describe(name, () => {
    endsEmpty("a database with 16 keys takes at most 16 KB", (session) => {
      const before = engine.usedMemory;
      session.call("SELECT", 7);
      for (let key = 0; key < 16; key++) session.call("SET", `key:${key}`, "value");
      expect(engine.usedMemory - before).toBeLessThanOrEqual(16_000);
      expect(engine.tableBytes(7)).toBe(tableBytes());
      session.call("FLUSHDB");
    });

    for (const commands of [
      "GET a; SCAN 0; RANDOMKEY; DBSIZE; MOVE a 5; COPY a b DB 6; SWAPDB 7 8",
      "SET a 1; FLUSHDB SYNC",
      "SET a 1; FLUSHDB ASYNC",
      "SET a 1; FLUSHALL",
      "SET a 1; RENAME a b; DEL b",
      "RPUSH a 1; LMOVE a b LEFT LEFT; LPOP b",
      "SET a 1; MOVE a 0; SELECT 0; DEL a",
      "SET a 1; SWAPDB 3 4; DEL a; SELECT 3; DEL a; SELECT 4; DEL a",
      "WATCH a b; UNWATCH",
    ]) {
      endsEmpty(`nothing remains after ${commands}`, (session) => {
        inEachDatabase(session, commands);
      });
    }

    endsEmpty("nothing remains after the last key or field has expired", (session) => {
      inEachDatabase(session, "SET a 1 PX 5; HSETEX h PX 5 FIELDS 1 f v");
      expect(engine.totalKeyCount).toBe(2 * DATABASES);
      for (let cycle = 0; cycle < 2000 && tableBytes() > 0; cycle++)
        engine.expireCycle(NOW + 5000, 7);
    });

    endsEmpty("a database shrinks when most of its keys are deleted", (session) => {
      session.call("SET", "kept", 1);
      const before = tableBytes();
      const keys = Array.from({ length: 3000 }, (_, index) => `key:${index}`);
      session.call("MSET", ...keys.flatMap((key) => [key, "v"]));
      session.call("DEL", ...keys);
      expect(tableBytes()).toBe(before);
      session.call("DEL", "kept");
    });

    endsEmpty("1 025 databases fit in 8 MB, and are all flushed lazily", (session) => {
      limitMemory(8 << 20, MaxMemoryPolicy.NoEviction);
      expect(new Set(inEachDatabase(session, "SET a 1"))).toEqual(new Set(["OK"]));
      session.call("FLUSHALL", "ASYNC");
      expect(engine.counters.stat(Stat.LazyfreePending)).toBe(DATABASES);
      expect(engine.lazyFree(1000)).toBe(DATABASES - 1000);
    });

    for (const policy of [MaxMemoryPolicy.AllKeysRandom, MaxMemoryPolicy.VolatileLru]) {
      endsEmpty(`eviction counts the tables that it frees (policy ${policy})`, (session) => {
        for (let index = 0; index < DATABASES; index += 32)
          run(session, `SELECT ${index}; SET a 1 EX 100`);
        limitMemory(engine.usedMemory - 2.5 * engine.tableBytes(0), policy);
        engine.evictMore(NOW);
        expect(engine.totalKeyCount).toBe(30);
        limitMemory(1, policy);
        engine.evictMore(NOW);
      });
    }

    for (const commands of ["FLUSHDB", "DEL a; SELECT 0; SET b 1; DEL b"]) {
      endsEmpty(`a snapshot survives ${commands} in all databases`, (session) => {
        inEachDatabase(session, "SET a 1");
        const digest = engine.debug.digest();
        const file = snapshotOf(engine, 100, () => {
          if (!engine.isEmpty) inEachDatabase(session, commands);
        });
        while (engine.lazyFree(1000) > 0);
        session.call("PING");
        expect(tableBytes()).toBe(0);
        expect(loadAll(engine, file)).toBe(LoadStatus.Done);
        expect(engine.debug.digest()).toBe(digest);
        session.call("FLUSHALL");
      });
    }

    endsEmpty("snapshots are exact while databases are emptied and filled at random", (session) => {
      const random = seeded(72);
      const change = (): void => {
        const key = `k${random() % 4}`;
        const other = random() % 6;
        const writes = [
          `SET ${key} ${random()}`,
          `MSET k0 1 k1 2 ${key} 3`,
          `MOVE ${key} ${other}`,
        ];
        const removals = [`DEL ${key}`, "DEL k0 k1 k2 k3", "FLUSHDB", "FLUSHDB ASYNC"];
        const all = [
          ...writes,
          ...writes,
          ...removals,
          `SWAPDB 0 ${other}`,
          `WATCH ${key}`,
          "UNWATCH",
        ];
        run(session, `SELECT ${random() % 6}; ${all[random() % all.length]}`);
        engine.lazyFree(1);
      };
      const saved = Array.from({ length: 200 }, () => {
        change();
        expect(sound(instance)).toBe(true);
        return { digest: engine.debug.digest(), file: snapshotOf(engine, 1, change) };
      });
      for (const { digest, file } of saved) {
        expect(loadAll(engine, file)).toBe(LoadStatus.Done);
        expect(engine.debug.digest()).toBe(digest);
      }
      run(session, "UNWATCH; FLUSHALL");
    });

    endsEmpty("loading continues after its database was emptied", (session) => {
      run(session, "SELECT 9; MSET a 1 b 2 c 3");
      const file = snapshotOf(engine);
      session.call("FLUSHALL");
      engine.rdbReader.begin(NOW);
      let deleted = 0;
      for (const byte of file) {
        engine.rdbReader.push(Uint8Array.of(byte));
        deleted += session.call("DEL", "a", "b", "c") as number;
      }
      engine.rdbReader.end();
      expect(deleted).toBe(3);
    });

    endsEmpty(
      "a missing key stays watched and tracked whatever replaces its database",
      (session) => {
        session.call("SET", "other", 1);
        const file = snapshotOf(engine);
        const adopt = (): void => {
          engine.rdbReader.begin(NOW, { aside: true });
          engine.rdbReader.push(file);
          engine.rdbReader.end();
          engine.rdbReader.adopt(true);
        };
        engine.tracking.open();
        const watcher = new Session(instance, {
          flags: ClientFlag.Tracking | ClientFlag.TracksReads,
        });
        const commands = ["DEL {a}b", "FLUSHDB", "SWAPDB 0 1"];
        for (const replace of [adopt, ...commands.map((command) => () => run(session, command))]) {
          run(watcher, "SET {a}b 1; WATCH a");
          replace();
          watcher.call("GET", "a");
          expect(watcher.flags & ClientFlag.DirtyCas).toBe(0);
          run(session, "SET a 1; DEL a");
          expect(session.invalidated.splice(0)).toEqual(["a"]);
          expect(sound(instance)).toBe(true);
          expect(run(watcher, "MULTI; EXEC")).toEqual(["OK", null]);
        }
        engine.tracking.close();
        run(watcher, "FLUSHALL; WATCH a");
        watcher.free();
      },
    );

    endsEmpty("nothing remains when a migration ends in a flushed database", (session) => {
      session.call("SET", "a", 1);
      const moving = engine.transfer.begin(0, Buffer.from("a"), NOW) as MovingKey;
      engine.flush(0, false);
      engine.transfer.end(moving, false, NOW);
    });

    // Only the build with assertions can refuse memory on request.
    if (name === "engine-verify") {
      endsEmpty("without memory, empty databases can be read and others flushed", (session) => {
        run(session, "MSET a 1 b 2; WATCH c");
        const limitChecks = entry(instance.build, "limitMemoryChecks");
        limitChecks(0);
        const replies = run(session, "FLUSHDB; SELECT 900; GET a; SET a 1; WATCH a; UNWATCH");
        limitChecks(-1);
        const refused = { error: expect.stringMatching(/^OOM/) };
        expect(replies).toEqual(["OK", "OK", null, refused, refused, "OK"]);
      });
    }
  });
}

/** Runs every type-independent operation on a value of each type and encoding. */
import { describe, expect, test } from "bun:test";
import { Encoding, LoadStatus, SnapshotForm, ValueType } from "../../assembly/abi.ts";
import { Setting } from "../../assembly/settings.ts";
import type { KeyFacts } from "../../src/engine/key-facts.ts";
import { shortDigestOf } from "../support/engine/digest.ts";
import { type Reply, Session, sound, startEngines } from "../support/engine/harness.ts";
import { loadAll, NOW, snapshotOf, takeSnapshotBytes } from "../support/engine/rdb.ts";

const long = "x".repeat(2000);
const expireField = "HPEXPIRE k 100000 FIELDS 1 a";

/** A new type or encoding needs a line here: the commands that create the key `k`. */
const samples: readonly (readonly [ValueType, Encoding, ...commands: string[]])[] = [
  [ValueType.String, Encoding.Int, "SET k 12"],
  [ValueType.String, Encoding.Inline, "SET k text"],
  [ValueType.String, Encoding.InlineRaw, "SET k text", "APPEND k s"],
  [ValueType.String, Encoding.Raw, `SET k ${long}`],
  [ValueType.List, Encoding.Listpack, "RPUSH k a 1 b"],
  [ValueType.List, Encoding.Quicklist, `RPUSH k a 1 b ${long}`],
  [ValueType.Set, Encoding.IntSet, "SADD k 1 2"],
  [ValueType.Set, Encoding.Listpack, "SADD k 1 a b"],
  [ValueType.Set, Encoding.HashTable, `SADD k a ${long}`],
  [ValueType.SortedSet, Encoding.Listpack, "ZADD k 1 a 2.5 b"],
  [ValueType.SortedSet, Encoding.SkipList, `ZADD k 1 a 2.5 ${long}`],
  [ValueType.Hash, Encoding.Listpack, "HSET k a 1 b 2"],
  [ValueType.Hash, Encoding.ListpackEx, "HSET k a 1 b 2", expireField],
  [ValueType.Hash, Encoding.HashTable, `HSET k a 1 b ${long}`],
  [ValueType.Hash, Encoding.HashTableEx, `HSET k a 1 b ${long}`, expireField],
  [ValueType.Stream, Encoding.Stream, "XADD k 1-1 a 1", "XGROUP CREATE k g 0"],
  [ValueType.Json, Encoding.Json, 'JSON.SET k $ {"b":[1,2.0,null],"a":"x"}'],
  [ValueType.Series, Encoding.Series, "TS.ADD k 5 21.37 LABELS room hall", "TS.ADD k 2 nan"],
  [ValueType.Bloom, Encoding.Bloom, "BF.INSERT k CAPACITY 1 ERROR 0.01 EXPANSION 2 ITEMS a b c d"],
];

test("each type and each encoding has a sample", () => {
  const without = (names: Record<number, string>, column: 0 | 1): string[] =>
    Object.entries(names)
      .filter(([value]) => /^\d/.test(value) && !samples.some((each) => each[column] === +value))
      .map(([, name]) => name);
  expect([...without(ValueType, 0), ...without(Encoding, 1)]).toEqual([]);
});

for (const instance of await startEngines()) {
  const { engine } = instance;
  engine.setSetting(Setting.ListMaxListpackSize, -2);
  engine.setSetting(Setting.SetMaxIntsetEntries, 512);
  engine.setSetting(Setting.HashMaxListpackEntries, 128);
  engine.setSetting(Setting.HashMaxListpackValue, 64);
  engine.setSetting(Setting.ZsetMaxListpackEntries, 128);
  engine.setSetting(Setting.ZsetMaxListpackValue, 64);
  let facts: KeyFacts | undefined;
  const inspect = (): string => {
    facts = engine.debug.inspect(2, { serialize: true });
    return "+OK\r\n";
  };
  const session = new Session(instance, { nowMs: NOW, host: inspect });
  const call = (...argv: (string | Uint8Array)[]): Reply | undefined => {
    const reply = session.call(...argv);
    expect(reply).not.toHaveProperty("error");
    return reply;
  };

  function commandsOfSnapshot(): Buffer {
    engine.snapshot.begin(new Uint8Array(0), NOW, SnapshotForm.Commands);
    const parts: Buffer[] = [];
    for (let more = true; more;) {
      more = engine.snapshot.next(1000);
      parts.push(takeSnapshotBytes(engine));
    }
    engine.snapshot.end();
    return Buffer.concat(parts);
  }

  describe(`any value (${instance.name})`, () => {
    for (const [type, encoding, ...commands] of samples) {
      test(`${ValueType[type]} as ${Encoding[encoding]}`, () => {
        call("FLUSHALL");
        for (const command of commands) call(...command.split(" "));
        call("DEBUG", "OBJECT", "k");
        expect(call("MEMORY", "USAGE", "k")).toBeGreaterThan(0);
        const kinds = engine.memory.bytes[facts?.address ?? 0];
        expect(kinds, "the first byte of the entry").toBe((type << 4) | encoding);
        expect(call("OBJECT", "ENCODING", "k")).toBe(facts?.encoding);
        expect(call("SCAN", "0", "COUNT", "99999", "TYPE", String(call("TYPE", "k")))).toEqual([
          "0",
          ["k"],
        ]);

        const digest = engine.debug.digest();
        const compared = shortDigestOf(engine);
        const expectSame = (after: string): void => {
          expect(shortDigestOf(engine), after).toBe(compared);
          expect([after, engine.debug.digest(), sound(instance)]).toEqual([after, digest, true]);
        };
        call("COPY", "k", "copy");
        call("RENAME", "copy", "k");
        expectSame("COPY");
        call("RESTORE", "k", "0", Buffer.from(String(call("DUMP", "k")), "latin1"), "REPLACE");
        expectSame("RESTORE");
        expect(loadAll(engine, snapshotOf(engine), 7)).toBe(LoadStatus.Done);
        expectSame("an RDB file");
        const rewritten = commandsOfSnapshot();
        expect(call("DEL", "k")).toBe(1);
        session.feed(rewritten).replies();
        expectSame("a rewrite");
      });
    }
  });
}

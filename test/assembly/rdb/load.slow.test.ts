import { describe, expect, test } from "bun:test";
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { fill, loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { seeded } from "../../support/run/seed.ts";

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");
const signature = (version: string): Buffer => Buffer.from(`REDIS${version}`);
const file = (version: string, ...parts: string[]): Buffer =>
  Buffer.concat([signature(version), ...parts.map(hex), hex("ff 00000000 00000000")]);

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.RdbCompression, 1);
  engine.setSetting(Setting.RdbChecksum, 1);

  describe(`load (${name})`, () => {
    test("loads a file in chunks that are cut at any byte", () => {
      fill(session, seeded(5), 60);
      const digest = engine.debug.digest();
      const keys = [0, 1, 9].reduce((sum, database) => sum + engine.keyCount(database), 0);
      const whole = snapshotOf(engine);
      for (const size of [1, 2, 3, 7, 100, 4096]) {
        expect(loadAll(engine, whole, size)).toBe(LoadStatus.Done);
        expect(engine.debug.digest()).toBe(digest);
        expect(engine.rdbReader.keys).toBe(keys);
        expect(engine.rdbReader.bytes).toBe(whole.length);
      }
      for (let cut = 0; cut < Math.min(whole.length, 3000); cut++) {
        expect(loadAll(engine, whole.subarray(0, cut), 512)).toBe(LoadStatus.More);
      }
      expect(sound(instance)).toBe(true);
    });

    test("keeps the code of function libraries and skips size hints", () => {
      const status = loadAll(
        engine,
        file(
          "0012",
          "fa 03 616263 c1 e803", // abc = 1000
          "f5 05 68656c6c6f", // a function library
          "f5 c3 05 0a 0061e00000", // a compressed function library
          "fe 00 fb 01 00 f4 05 01 00", // database 0, sizes, sizes of a slot
          "00 01 61 01 62", // a = b
        ),
      );
      expect(status).toBe(LoadStatus.Done);
      expect(session.call("GET", "a")).toBe("b");
      expect(engine.rdbReader.aux()).toEqual(new Map([["abc", "1000"]]));
      expect(engine.rdbReader.functions()?.map(latin1Text)).toEqual(["hello", "a".repeat(10)]);
      loadAll(engine, file("0010"));
      expect(engine.rdbReader.functions()).toHaveLength(0);
    });

    test("loads every encoding of a string", () => {
      const record = (key: string, value: string): string =>
        `00 01 ${Buffer.from(key).toString("hex")} ${value}`;
      const status = loadAll(
        engine,
        file(
          "0009",
          record("a", "c0 ff"),
          record("b", "c1 0080"),
          record("c", "c2 ffffff7f"),
          record("d", "40 03 313233"),
          record("e", "80 00000002 6162"),
          record("f", "81 0000000000000001 7a"),
          record("g", "c3 09 40 64 016161e05700016161"),
          "00 c0 2a 00", // the key 42 is an integer, its value empty
        ),
      );
      expect(status).toBe(LoadStatus.Done);
      const values = session.call("MGET", "a", "b", "c", "d", "e", "f", "g", "42");
      const wanted = ["-1", "-32768", "2147483647", "123", "ab", "z", "a".repeat(100), ""];
      expect(values).toEqual(wanted);
      expect(session.call("OBJECT", "ENCODING", "d")).toBe("int");
    });

    test("skips expired keys, except on a replica", () => {
      const record = (seconds: number, key: string): string => {
        const time = Buffer.alloc(4);
        time.writeInt32LE(seconds);
        return `fd ${time.toString("hex")} 00 01 ${Buffer.from(key).toString("hex")} 01 76`;
      };
      const old = file(
        "0010",
        record(NOW / 1000 - 1, "a"),
        record(-5, "b"),
        record(NOW / 1000 + 9, "c"),
      );
      expect(loadAll(engine, old)).toBe(LoadStatus.Done);
      expect([engine.rdbReader.keys, engine.rdbReader.expiredKeys]).toEqual([1, 2]);
      expect(session.call("PTTL", "c")).toBe(9000);
      engine.setSetting(Setting.Replica, 1);
      expect(loadAll(engine, old)).toBe(LoadStatus.Done);
      expect([engine.rdbReader.keys, engine.rdbReader.expiredKeys]).toEqual([3, 0]);
      engine.setSetting(Setting.Replica, 0);
    });

    test("refuses invalid files with the reason", () => {
      const refused: [Buffer, LoadStatus][] = [
        [Buffer.from("VALKYE080"), LoadStatus.BadSignature],
        [Buffer.from("VALKEY0x1"), LoadStatus.BadVersion],
        [signature("0000"), LoadStatus.BadVersion],
        [signature("00x1"), LoadStatus.BadVersion],
        [file("0010", "fe 10"), LoadStatus.NoDatabase],
        [file("0010", "f7 81 0123456789abcdef 02 01 02 00 02 01 00"), LoadStatus.ModuleAux],
        [file("0010", "07 01 61 81 0123456789abcdef 00"), LoadStatus.ModuleData],
        [file("0010", "00 01 61 c3 03 7f 016161"), LoadStatus.Corrupt],
        [file("0010", "00 01 61 c4"), LoadStatus.Corrupt],
        [file("0010", "00 81 ffffffffffffffff"), LoadStatus.Corrupt],
        [file("0010", "82"), LoadStatus.UnknownType],
        [file("0010", "08 01 61"), LoadStatus.UnknownType],
        [file("0010", "00 01 61 01 62", "00 01 61 01 62"), LoadStatus.DuplicateKey],
        [Buffer.concat([signature("0010"), hex("ff 0100000000000000")]), LoadStatus.BadChecksum],
      ];
      for (const [bytes, wanted] of refused) {
        expect(loadAll(engine, bytes), bytes.toString("hex")).toBe(wanted);
      }
      engine.setSetting(Setting.RdbChecksum, 0);
      expect(loadAll(engine, refused.at(-1)![0])).toBe(LoadStatus.Done);
      engine.setSetting(Setting.RdbChecksum, 1);
      // Files before version 5 have no checksum.
      const old = Buffer.concat([signature("0004"), hex("00 01 61 01 62 ff")]);
      expect(loadAll(engine, old)).toBe(LoadStatus.Done);
    });

    if (name === "engine-release")
      test("loads a value of 200 MB", () => {
        engine.flush(-1, false);
        const length = 200 << 20;
        const head = Buffer.concat([signature("0010"), hex("00 01 61 80 0c800000")]);
        engine.rdbReader.begin(NOW);
        expect(engine.rdbReader.push(head)).toBe(LoadStatus.More);
        const piece = Buffer.alloc(4 << 20, 120);
        for (let at = 0; at < length; at += piece.length) {
          expect(engine.rdbReader.push(piece)).toBe(LoadStatus.More);
        }
        expect(engine.rdbReader.push(hex("ff 0000000000000000"))).toBe(LoadStatus.Done);
        engine.rdbReader.end();
        expect(session.call("STRLEN", "a")).toBe(length);
        expect(session.call("DEL", "a")).toBe(1);
        expect(sound(instance)).toBe(true);
      });

    test("loads beside the old data, which stays in use until the new one takes its place", () => {
      const rest = (): void => {
        while (engine.lazyFree(100_000) > 0);
      };
      const usedMemory = (): number => {
        session.call("PING");
        return engine.usedMemory;
      };
      const transaction = (): unknown => {
        session.call("MULTI");
        session.call("GET", "mine");
        return session.call("EXEC");
      };
      const loadAside = (file: Uint8Array): LoadStatus => {
        engine.rdbReader.begin(NOW, { aside: true });
        let status = LoadStatus.More;
        for (let at = 0; at < file.length && status === LoadStatus.More; at += 1000) {
          status = engine.rdbReader.push(file.subarray(at, at + 1000));
          expect(session.call("GET", "mine")).toBe("old");
        }
        engine.rdbReader.end();
        return status;
      };
      engine.flush(-1, false);
      fill(session, seeded(6), 500);
      const next = { file: snapshotOf(engine), digest: engine.debug.digest() };
      engine.flush(-1, false);
      fill(session, seeded(7), 300);
      session.call("SET", "mine", "old");
      session.call("WATCH", "mine");
      const old = engine.debug.digest();

      const memory: number[] = [];
      for (let round = 0; round < 3; round++) {
        expect(loadAside(next.file.subarray(0, next.file.length - 100))).toBe(LoadStatus.More);
        engine.rdbReader.drop();
        rest();
        expect(engine.debug.digest()).toBe(old);
        memory.push(usedMemory());
      }
      expect(memory[2]).toBe(memory[1] as number);
      expect(transaction()).toEqual(["old"]);

      session.call("WATCH", "mine");
      expect(loadAside(next.file)).toBe(LoadStatus.Done);
      // A snapshot that is running still saves the old data.
      let adopted = false;
      const saved = snapshotOf(engine, 1000, () => {
        if (!adopted) engine.rdbReader.adopt(true);
        adopted = true;
      });
      expect(engine.debug.digest()).toBe(next.digest);
      expect(transaction()).toBeNull();
      rest();
      expect(sound(instance)).toBe(true);
      expect(loadAll(engine, saved)).toBe(LoadStatus.Done);
      expect(engine.debug.digest()).toBe(old);
    });
  });
}

import { beforeAll, describe, expect, test } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { damagedPayloads, signed } from "../../support/engine/payload.ts";
import { NOW } from "../../support/engine/rdb.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { forAll } from "../../support/run/property.ts";

/** DUMP and RESTORE of sets: the bytes of Redis, the encodings of other versions, and damaged payloads. */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? 10_000);

/** Payloads without version and checksum: a type byte and the value. */
const intset = "\x0b\x0e\x02\x00\x00\x00\x03\x00\x00\x00\x01\x00\x02\x00\x03\x00";
const table = "\x02\x03\x01a\xc0\x07\x05hello";
/** {1, "ab", 300} as Redis 7.2 writes it. */
const listpack = "\x14\x10\x10\x00\x00\x00\x03\x00\x01\x01\x82ab\x03\xc1\x2c\x02\xff";

function open(instance: Instance): Session {
  instance.engine.setSetting(Setting.SetMaxIntsetEntries, 512);
  return new Session(instance, { nowMs: NOW });
}

for (const instance of await startEngines()) {
  describe(`payloads of sets (${instance.name})`, () => {
    test("DUMP has Redis's bytes", () => {
      const session = open(instance);
      session.call("SADD", "s", "3", "1", "2");
      const dumped = (): Buffer => Buffer.from(session.call("DUMP", "s") as string, "latin1");
      expect(dumped().toString("latin1")).toBe(signed(intset).toString("latin1"));
      session.call("DEL", "s");
      session.call("SADD", "s", "hello");
      expect(dumped().toString("latin1")).toBe(signed("\x02\x01\x05hello").toString("latin1"));
      session.call("FLUSHALL");
    });

    test("RESTORE accepts every encoding and converts it as configured", () => {
      const session = open(instance);
      const restored = (payload: string): unknown[] => {
        expect(session.call("RESTORE", "s", "0", signed(payload), "REPLACE")).toBe("OK");
        const members = (session.call("SMEMBERS", "s") as string[]).toSorted();
        return [session.call("OBJECT", "ENCODING", "s"), members];
      };
      expect(restored(intset)).toEqual(["intset", ["1", "2", "3"]]);
      expect(restored(table)).toEqual(["hashtable", ["7", "a", "hello"]]);
      expect(restored("\x02\x02\xc0\x07\xc1\x00\x7f")).toEqual(["intset", ["32512", "7"]]);
      expect(restored(listpack)).toEqual(["hashtable", ["1", "300", "ab"]]);
      instance.engine.setSetting(Setting.SetMaxIntsetEntries, 2);
      expect(restored(intset)).toEqual(["hashtable", ["1", "2", "3"]]);
      expect(restored("\x02\x02\xc0\x07\xc0\x08")).toEqual(["intset", ["7", "8"]]);
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
    });

    test("RESTORE finds any repeated member of a small set, on both sides of the limits for packing", () => {
      const session = open(instance);
      const payloadOf = (members: string[]): Buffer => {
        const text = (member: string): string =>
          `\x40${String.fromCharCode(member.length)}${member}`;
        return signed(
          `\x02\x40${String.fromCharCode(members.length)}${members.map(text).join("")}`,
        );
      };
      for (const count of [2, 128, 129]) {
        for (const lastLength of [0, 64, 65]) {
          const members = Array.from({ length: count - 1 }, (_, at) => `${at}`.padEnd(64, "x"));
          const all = [...members, "y".repeat(lastLength)];
          expect(session.call("RESTORE", "s", "0", payloadOf(all), "REPLACE")).toBe("OK");
          expect((session.call("SMEMBERS", "s") as string[]).sort()).toEqual(all.sort());
          expect(sound(instance)).toBe(true);
          for (const twin of [members[0], members.at(-1)]) {
            const reply = session.call("RESTORE", "t", "0", payloadOf([...members, twin]));
            expect(reply).toEqual({ error: "ERR Bad data format" });
          }
        }
      }
      session.call("FLUSHALL");
    });

    test("a payload that claims billions of members is refused, and leaves nothing", () => {
      const session = open(instance);
      const payload = signed("\x02\x80\xf0\x00\x00\x00\x01a\x01b");
      // The first call sizes the buffers.
      session.call("RESTORE", "s", "0", payload);
      const before = instance.engine.usedMemory;
      expect(session.call("RESTORE", "s", "0", payload)).toEqual({ error: "ERR Bad data format" });
      expect(instance.engine.usedMemory).toBe(before);
    });

    test("RESTORE refuses invalid sets", () => {
      const session = open(instance);
      for (const payload of [
        "\x02\x00",
        "\x02\x02\x01a\x01a",
        "\x02\x02\xc0\x07\x017",
        "\x02\x8f\xff\xff\xff\xff\x01a",
        "\x02\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01a",
        "\x0b\x08\x02\x00\x00\x00\x00\x00\x00\x00",
        "\x0b\x0a\x03\x00\x00\x00\x01\x00\x00\x00\x01\x00",
        "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\x02\x00\x01\x00",
        "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x01\x00",
        "\x0b\x0a\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00",
        "\x14\x0b\x0b\x00\x00\x00\x02\x00\x01\x01\x01\x01\xff",
      ]) {
        expect(session.call("RESTORE", "s", "0", signed(payload))).toEqual({
          error: "ERR Bad data format",
        });
      }
      expect(session.call("EXISTS", "s")).toBe(0);
      expect(sound(instance)).toBe(true);
    });

    test("damaged payloads do no harm", async () => {
      const session = open(instance);
      // The first payload that an engine refuses allocates a few bytes that stay.
      session.call("RESTORE", "s", "0", signed(table.slice(0, 2)));
      session.call("PING");
      const before = instance.engine.usedMemory;
      const bodies = [intset, table, listpack].map((body) => Buffer.from(body, "latin1"));
      let used = 0;
      await forAll(rounds, damagedPayloads(bodies), (payload) => {
        session.call("RESTORE", "s", "0", payload, "REPLACE");
        if (session.call("EXISTS", "s") !== 1) return;
        session.call("SADD", "s", "1", "x");
        session.call("SMEMBERS", "s");
        session.call("SPOP", "s");
        session.call("SREM", "s", "1");
        if (++used % 500 === 0) expect(sound(instance)).toBe(true);
      });
      session.call("DEL", "s");
      expect(sound(instance)).toBe(true);
      session.call("PING");
      expect(instance.engine.usedMemory).toBe(before);
    }, 600_000);
  });
}

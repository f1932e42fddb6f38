import { beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Setting } from "../../../assembly/settings.ts";
import { type Instance, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { damagedPayloads, signed } from "../../support/engine/payload.ts";
import { loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { forAll } from "../../support/run/property.ts";

/** DUMP and RESTORE of hashes: the bytes of Redis, the encodings of other versions, and damaged payloads. */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? 10_000);

/** Payloads without version and checksum. Each is {a: 1, b: "xyz"}; in those of Redis 7.4, `a` has an expiry time. */
const table = "\x04\x02\x01a\xc0\x01\x01b\x03xyz";
const listpack = "\x10\x14\x14\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x83xyz\x04\xff";
const zipmap = "\x09\x0f\x02\x01a\x01\x001\x01b\x03\x01xyz?\xff";
const ziplist =
  "\x0d\x18\x18\x00\x00\x00\x12\x00\x00\x00\x04\x00\x00\x01a\x03\xf2\x02\x01b\x03\x03xyz\xff";
const soon = "\x00\xa0\xcf\x95\x8c\x01\x00\x00";
const expiringTable = `\x18${soon}\x02\x01\x01a\xc0\x01\x00\x01b\x03xyz`;
/** The expiry times are `soon` and none. */
const expiringListpack = `\x19${soon}\x20\x20\x00\x00\x00\x06\x00\x81a\x02\x01\x01\xf4${soon}\x09\x81b\x02\x83xyz\x04\x00\x01\xff`;

function open(instance: Instance): Session {
  instance.engine.setSetting(Setting.HashMaxListpackEntries, 512);
  instance.engine.setSetting(Setting.HashMaxListpackValue, 64);
  instance.engine.setSetting(Setting.RdbCompression, 1);
  return new Session(instance, { nowMs: NOW });
}

for (const instance of await startEngines()) {
  describe(`payloads of hashes (${instance.name})`, () => {
    test("DUMP has Redis's bytes", () => {
      const session = open(instance);
      const dumped = (): string => session.call("DUMP", "h") as string;
      session.call("HSET", "h", "a", "1", "b", "xyz");
      expect(dumped()).toBe(signed(listpack).toString("latin1"));
      session.call("DEL", "h");
      instance.engine.setSetting(Setting.HashMaxListpackEntries, 0);
      session.call("HSET", "h", "a", "1");
      expect(dumped()).toBe(signed("\x04\x01\x01a\xc0\x01").toString("latin1"));
      session.call("FLUSHALL");
    });

    test.each([2, 128])(
      "hashes with the same %d fields keep their expiry times, which must be in order",
      (count) => {
        const session = open(instance);
        instance.engine.setSetting(Setting.RdbCompression, 0);
        const fields = Array.from({ length: count }, (_, at) => `field:${at}`);
        session.call("HSET", "h", ...fields.flatMap((field) => [field, "v"]));
        session.call("HPEXPIREAT", "h", NOW + 1000, "FIELDS", 1, fields[0]);
        session.call("HPEXPIREAT", "h", NOW + 2000, "FIELDS", 1, fields[1]);
        const body = (session.call("DUMP", "h") as string).slice(0, -10);
        const stateOf = (key: string): unknown[] => [
          session.call("HGETALL", key),
          session.call("HPEXPIRETIME", key, "FIELDS", count, ...fields),
        ];
        // The fields become names after some uses, and the later copies take the fast path.
        for (let copy = 0; copy < 20; copy++) {
          expect(session.call("RESTORE", `h${copy}`, "0", signed(body))).toBe("OK");
          expect(stateOf(`h${copy}`)).toEqual(stateOf("h"));
        }
        const bytesOf = (atMs: number): string => {
          const bytes = Buffer.alloc(8);
          bytes.writeBigUInt64LE(BigInt(atMs));
          return bytes.toString("latin1");
        };
        const unordered = body.replace(bytesOf(NOW + 2000), () => bytesOf(NOW + 500));
        expect(session.call("RESTORE", "bad", "0", signed(unordered))).toEqual({
          error: "ERR Bad data format",
        });
        expect(sound(instance)).toBe(true);
        session.call("FLUSHALL");
      },
    );

    test("RESTORE accepts every encoding and converts it as configured", () => {
      const session = open(instance);
      const restored = (payload: string): unknown[] => {
        expect(session.call("RESTORE", "h", "0", signed(payload), "REPLACE")).toBe("OK");
        const values = session.call("HMGET", "h", "a", "b");
        const times = session.call("HPEXPIRETIME", "h", "FIELDS", "2", "a", "b");
        expect(session.call("HLEN", "h")).toBe(2);
        return [session.call("OBJECT", "ENCODING", "h"), values, times];
      };
      const time = Number(Buffer.from(soon, "latin1").readBigUInt64LE());
      expect(time).toBeGreaterThan(NOW);
      const values = ["1", "xyz"];
      for (const payload of [table, listpack, zipmap, ziplist]) {
        expect(restored(payload)).toEqual(["listpack", values, [-1, -1]]);
      }
      expect(restored(expiringTable)).toEqual(["hashtable", values, [time, -1]]);
      expect(restored(expiringListpack)).toEqual(["listpackex", values, [time, -1]]);
      instance.engine.setSetting(Setting.HashMaxListpackEntries, 1);
      for (const payload of [table, listpack, zipmap, ziplist]) {
        expect(restored(payload)).toEqual(["hashtable", values, [-1, -1]]);
      }
      expect(restored(expiringListpack)).toEqual(["hashtable", values, [time, -1]]);
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
    });

    test("RESTORE refuses invalid hashes", () => {
      const session = open(instance);
      for (const payload of [
        "\x04\x00",
        "\x04\x02\x01a\x01b\x01a\x01c",
        "\x04\x02\x01a\x01b",
        // A zipmap with a short length in the form for long ones (CVE-2026-25243 of Redis).
        "\x09\x0b\x01\x01a\xfe\x01\x00\x00\x00\x00b\xff",
        "\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01a\x01b",
        "\x10\x07\x07\x00\x00\x00\x00\x00\xff",
        "\x10\x0a\x0a\x00\x00\x00\x01\x00\x81a\x02\xff",
        "\x10\x10\x10\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81a\x02\x01\x01\xff",
        "\x09\x02\x00\xff",
        "\x09\x04\x01\xfe\xff\xff",
        "\x09\x08\x01\x01a\x01\xff1\xff\xff",
        "\x18\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01\x01a\x01b",
        "\x18\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01\x01a\x01b",
        expiringListpack.replace("\x00\x01\xff", "\x82x\x01\xff"),
        // A field without an expiry time before one with an expiry time.
        `\x19${soon}\x20\x20\x00\x00\x00\x06\x00\x81b\x02\x83xyz\x04\x00\x01\x81a\x02\x01\x01\xf4${soon}\x09\xff`,
      ]) {
        expect(session.call("RESTORE", "h", "0", signed(payload)), payload).toEqual({
          error: "ERR Bad data format",
        });
      }
      expect(session.call("EXISTS", "h")).toBe(0);
      expect(sound(instance)).toBe(true);
    });

    test("a snapshot is loaded in chunks of any size", () => {
      const session = open(instance);
      const names = Array.from({ length: 700 }, (_, at) => [`f${at}`, "v".repeat(at)]);
      session.call("HSET", "large", ...names.flat());
      session.call("HSET", "small", "a", "1", "b", "xyz");
      session.call("HSET", "mixed", "a", "1", "b", "x".repeat(3000));
      session.call("HEXPIRE", "mixed", "100", "FIELDS", "1", "b");
      session.call("HEXPIRE", "large", "100", "FIELDS", "2", "f1", "f600");
      const digest = instance.engine.debug.digest();
      const file = snapshotOf(instance.engine);
      for (const size of [1, 7, 100, 65536]) {
        loadAll(instance.engine, file, size);
        expect(instance.engine.debug.digest()).toBe(digest);
      }
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
    });

    test("damaged payloads are refused or give a valid hash", async () => {
      const session = open(instance);
      const fields = Array.from({ length: 30 }, (_, at) => [`f${at}`, String(at * 7)]).flat();
      const bodies = [table, listpack, zipmap, ziplist, expiringTable, expiringListpack];
      const whole = bodies.map((body) => Buffer.from(body, "latin1"));
      instance.engine.setSetting(Setting.RdbCompression, 0);
      for (const entries of [512, 4]) {
        instance.engine.setSetting(Setting.HashMaxListpackEntries, entries);
        session.call("HSET", "source", ...fields);
        const dumped = () => Buffer.from(session.call("DUMP", "source") as string, "latin1");
        whole.push(dumped().subarray(0, -10));
        session.call("HEXPIRE", "source", "100", "FIELDS", "3", "f1", "f7", "f9");
        whole.push(dumped().subarray(0, -10));
        session.call("DEL", "source");
      }
      let taken = 0;
      await forAll(
        rounds,
        fc.tuple(damagedPayloads(whole), fc.constantFrom(512, 4)),
        ([payload, entries]) => {
          instance.engine.setSetting(Setting.HashMaxListpackEntries, entries);
          if (session.call("RESTORE", "h", "0", payload, "REPLACE") !== "OK") return;
          session.call("HSET", "h", "f1", "new", "fresh", "x");
          session.call("HEXPIRE", "h", "10", "FIELDS", "1", "f1");
          session.call("HGETALL", "h");
          session.call("HDEL", "h", "f2", "a");
          if (++taken % 50 === 0) expect(sound(instance)).toBe(true);
        },
      );
      expect(taken).toBeGreaterThan(rounds / 100);
      session.call("FLUSHALL");
      instance.engine.lazyFree(1_000_000);
      expect(sound(instance)).toBe(true);
    }, 600_000);
  });
}

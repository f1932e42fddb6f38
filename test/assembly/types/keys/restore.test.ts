/** RESTORE: its errors, its journal, and payloads that are not valid. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { seeded } from "../../../support/run/seed.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.RdbCompression, 1);
  engine.setSetting(Setting.Journal, 1);

  describe(`DUMP and RESTORE (${name})`, () => {
    test("errors are checked in Redis's order", () => {
      session.call("SET", "k", "v");
      const payload = Buffer.from(session.call("DUMP", "k") as string, "latin1");
      const fails = (text: string, ...rest: (string | number | Uint8Array)[]): void => {
        expect(session.call("RESTORE", ...rest)).toEqual({ error: text });
      };
      fails("ERR syntax error", "k", 0, payload, "WHAT");
      fails("ERR syntax error", "k", 0, payload, "IDLETIME");
      fails("ERR syntax error", "k", 0, payload, "FREQ", 1, "IDLETIME", 1);
      fails("ERR value is not an integer or out of range", "k", 0, payload, "FREQ", "x");
      fails("ERR Invalid FREQ value, must be >= 0 and <= 255", "k", 0, payload, "FREQ", 256);
      fails("ERR Invalid IDLETIME value, must be >= 0", "k", 0, payload, "IDLETIME", -1);
      fails("BUSYKEY Target key name already exists.", "k", "x", "y");
      fails("ERR value is not an integer or out of range", "n", "x", payload);
      fails("ERR Invalid TTL value, must be >= 0", "n", -1, payload);
      fails("ERR DUMP payload version or checksum are wrong", "n", 0, payload.subarray(0, -1));
      // Leading zeros do not change the checksum, but here the length is read as the type.
      fails("ERR Bad data format", "n", 0, payload.subarray(1));
      fails("ERR DUMP payload version or checksum are wrong", "n", 0, "short");
      session.call("DEL", "k");
    });

    test("idle times from before the clock's last wrap are those of Redis 7.0", () => {
      const early = new Session(instance, { nowMs: (100 * 2 ** 24 + 5000) * 1000 });
      early.call("SET", "k", "v");
      const payload = Buffer.from(early.call("DUMP", "k") as string, "latin1");
      const shown = (idle: number): unknown => {
        early.call("RESTORE", "k", 0, payload, "REPLACE", "IDLETIME", idle);
        return early.call("OBJECT", "IDLETIME", "k");
      };
      const exact = [0, 5000, 5001, 86_400, 2 ** 24 - 2];
      expect(exact.map(shown)).toEqual(exact);
      expect([20_000_000, 2 ** 32, 2 ** 32 + 77].map(shown)).toEqual([3_222_784, 1, 78]);
      early.call("DEL", "k");
    });

    test("checksums can be ignored, and an element of a list that has its own node is not empty", () => {
      const restore = (payload: Buffer): unknown => session.call("RESTORE", "n", 0, payload);
      const wrongChecksum = Buffer.from("000568656c6c6f0a000000000000000000", "hex");
      expect(restore(wrongChecksum)).toEqual({
        error: "ERR DUMP payload version or checksum are wrong",
      });
      engine.setSetting(Setting.SkipChecksums, 1);
      expect(restore(wrongChecksum)).toBe("OK");
      engine.setSetting(Setting.SkipChecksums, 0);
      session.call("DEL", "n");
      expect(restore(signed(Buffer.from("12010100", "hex")))).toEqual({
        error: "ERR Bad data format",
      });
    });

    test("the journal contains absolute expiry times, never relative ones", () => {
      session.call("SET", "k", "v");
      const payload = Buffer.from(session.call("DUMP", "k") as string, "latin1");
      const shown = payload.toString("latin1");
      const journalOf = (...rest: (string | number | Uint8Array)[]): string => {
        session.journalText();
        expect(session.call("RESTORE", ...rest)).toBe("OK");
        return session.journalText();
      };
      const end = `$${payload.length}\r\n${shown}\r\n`;
      expect(journalOf("n", 1000, payload)).toEndWith(
        `*5\r\n$7\r\nRESTORE\r\n$1\r\nn\r\n$13\r\n${NOW + 1000}\r\n${end}$6\r\nABSTTL\r\n`,
      );
      expect(session.call("PTTL", "n")).toBe(1000);
      expect(journalOf("n", 0, payload, "REPLACE")).toBe(
        `*5\r\n$7\r\nRESTORE\r\n$1\r\nn\r\n$1\r\n0\r\n${end}$7\r\nREPLACE\r\n`,
      );
      // The time is in the past: only the old key is deleted.
      expect(journalOf("n", 5, payload, "ABSTTL", "REPLACE")).toBe(
        "*2\r\n$3\r\nDEL\r\n$1\r\nn\r\n",
      );
      expect(journalOf("n", 5, payload, "ABSTTL")).toBe("");
      expect(session.call("EXISTS", "n")).toBe(0);
    });

    test("damaged payloads with a right checksum do no harm", () => {
      const seed = 9;
      const random = seeded(seed);
      for (let i = 0; i < 20_000; i++) {
        const length = random() % 24;
        const body = Uint8Array.from({ length }, () => random());
        if (length > 1 && random() % 2) body.set([0, 0xc3]);
        session.call("RESTORE", "k", 0, signed(body), "REPLACE");
      }
      expect(sound(instance), `seed ${seed}`).toBe(true);
    });
  });
}

/** SETBIT and GETBIT, and what all commands that write bits have in common. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { OFFSET } from "../../../support/engine/bitmaps.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";

const BIT = { error: "ERR bit is not an integer or out of range" };
for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance);
  const call = (...argv: (string | number)[]) => session.call(...argv);

  describe(`bitmaps (${name})`, () => {
    test("SETBIT and GETBIT", () => {
      expect(call("SETBIT", "k", 7, 1)).toBe(0);
      expect(call("GET", "k")).toBe("\x01");
      expect(call("OBJECT", "ENCODING", "k")).toBe("raw");
      expect(call("SETBIT", "k", 7, 0)).toBe(1);
      expect(call("SETBIT", "k", 8, 0)).toBe(0);
      expect(call("GET", "k")).toBe("\x00\x00");
      expect(call("GETBIT", "k", 100)).toBe(0);
      expect(call("GETBIT", "missing", 0)).toBe(0);
      call("SET", "n", "12");
      expect(call("GETBIT", "n", 7)).toBe(1);
      expect(call("SETBIT", "n", 7, 1)).toBe(1);
      expect(call("OBJECT", "ENCODING", "n")).toBe("raw");
      expect(call("GET", "n")).toBe("12");
      expect(sound(instance)).toBe(true);
    });

    test("offsets and bits out of range are errors", () => {
      for (const offset of ["-1", "4294967296", "x", "#1", "", "9223372036854775807"]) {
        expect(call("SETBIT", "k", offset, 1)).toEqual(OFFSET);
        expect(call("GETBIT", "k", offset)).toEqual(OFFSET);
      }
      for (const bit of ["2", "-1", "x", "", "4294967296"]) {
        expect(call("SETBIT", "k", 0, bit)).toEqual(BIT);
      }
      engine.setSetting(Setting.ProtoMaxBulkLength, 1 << 20);
      expect(call("SETBIT", "far", (1 << 23) - 1, 1)).toBe(0);
      expect(call("SETBIT", "far", 1 << 23, 1)).toEqual(OFFSET);
      expect(call("STRLEN", "far")).toBe(1 << 20);
      engine.setSetting(Setting.ProtoMaxBulkLength, 512 << 20);
      call("DEL", "far");
    });

    test("sets the last bit of the longest string", () => {
      expect(call("SETBIT", "huge", 4294967295, 1)).toBe(0);
      expect(call("STRLEN", "huge")).toBe(512 << 20);
      expect(call("BITCOUNT", "huge")).toBe(1);
      expect(call("BITPOS", "huge", 1)).toBe(4294967295);
      expect(call("BITPOS", "huge", 0, -1)).toBe(4294967288);
      call("DEL", "huge");
    });

    test("a write that changes nothing adds no journal entry and aborts no WATCH", () => {
      engine.setSetting(Setting.Journal, 1);
      const other = new Session(instance);
      session.journalText();
      call("SET", "w", "5");
      session.journalText();
      other.call("WATCH", "w");
      call("SETBIT", "w", 2, 1);
      call("BITFIELD", "w", "SET", "u8", 0, 53);
      expect(session.journalText()).toBe("");
      other.call("MULTI");
      other.call("PING");
      expect(other.call("EXEC")).not.toBe(null);
      other.call("WATCH", "w");
      call("SETBIT", "w", 2, 0);
      expect(session.journalText()).toContain("SETBIT");
      other.call("MULTI");
      expect(other.call("EXEC")).toBe(null);
      engine.setSetting(Setting.Journal, 0);
      other.free();
    });
  });
}

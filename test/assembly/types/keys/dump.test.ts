import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { NOW, randomValue } from "../../../support/engine/rdb.ts";
import { seeded } from "../../../support/run/seed.ts";

/** Values, and their DUMP payloads from redis-server 7.0.15. */
const payloads: [string, string][] = [
  ["hello", "000568656c6c6f0a006372df766534200a"],
  ["-7", "00c0f90a005e26d130d7a242ab"],
  ["123456789012", "000c3132333435363738393031320a00911001b1d116e7ac"],
  ["a".repeat(48), "00c30930016161e023000161610a0034c5f2cf486cd18c"],
];

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.RdbCompression, 1);
  engine.setSetting(Setting.Journal, 1);

  describe(`DUMP and RESTORE (${name})`, () => {
    test("payloads are equal to those of Redis", () => {
      for (const [value, payload] of payloads) {
        session.call("SET", "k", value);
        expect(Buffer.from(session.call("DUMP", "k") as string, "latin1").toString("hex")).toBe(
          payload,
        );
      }
      expect(session.call("DUMP", "missing")).toBe(null);
    });

    test("a long string is compressed unless samples of it do not get smaller", () => {
      const random = seeded(7);
      const noise = Buffer.from(Array.from({ length: 4096 }, () => random() & 0xff));
      const text = Buffer.alloc(46_000, "text ");
      const dumpedLength = (...parts: Buffer[]): number => {
        session.call("SET", "k", Buffer.concat(parts));
        return (session.call("DUMP", "k") as string).length;
      };
      expect(dumpedLength(noise, text, text)).toBeLessThan(10_000);
      expect(dumpedLength(text, noise, text)).toBeLessThan(10_000);
      const length = 2 * (noise.length + text.length);
      expect(dumpedLength(noise, text.subarray(noise.length), noise, noise, text)).toBeGreaterThan(
        length,
      );
    });

    test("DUMP and RESTORE keep the value", () => {
      const random = seeded(3);
      for (let i = 0; i < 300; i++) {
        session.call("SET", "from", randomValue(random));
        const payload = Buffer.from(session.call("DUMP", "from") as string, "latin1");
        expect(session.call("RESTORE", "to", 0, payload, "REPLACE")).toBe("OK");
        expect(session.call("GET", "to")).toBe(session.call("GET", "from")!);
      }
      expect(sound(instance)).toBe(true);
    });
  });
}

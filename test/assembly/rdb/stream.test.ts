/** DUMP and RESTORE of streams, also with damaged payloads. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Setting } from "../../../assembly/settings.ts";
import { sound, startEngines } from "../../support/engine/harness.ts";
import { damagedPayloads, signed } from "../../support/engine/payload.ts";
import { open } from "../../support/engine/streams.ts";
import { forAll } from "../../support/run/property.ts";

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? 10_000);

for (const instance of await startEngines()) {
  describe(`streams (${instance.name})`, () => {
    test("a restored stream has the real number of entries, not that of a wrong length field", () => {
      const session = open(instance);
      session.call("XADD", "s", "1-0", "f", "v");
      session.call("XADD", "s", "2-0", "f", "v");
      const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1");
      const value = payload.subarray(0, payload.length - 10);
      // After the listpack: the length, the last identifier (2-0), the first (1-0) ...
      const at = value.lastIndexOf(Buffer.from([2, 2, 0, 1, 0]));
      expect(at).toBeGreaterThan(0);
      for (const length of [1, 3, 60]) {
        value[at] = length;
        expect(session.call("RESTORE", "t", "0", signed(value), "REPLACE")).toBe("OK");
        expect(session.call("XLEN", "t")).toBe(2);
        expect(sound(instance)).toBe(true);
      }
    });

    test("a copy and a restored payload equal the stream", () => {
      const session = open(instance, 3);
      const call = session.call.bind(session);
      for (let i = 1; i <= 50; i++) call("XADD", "s", `${i}-0`, "f", `${i}`, `${i % 3}`, "x");
      call("XDEL", "s", "7-0", "50-0");
      call("XGROUP", "CREATE", "s", "g", "0");
      call("XGROUP", "CREATECONSUMER", "s", "g", "idle");
      call("XREADGROUP", "GROUP", "g", "c", "COUNT", "20", "STREAMS", "s", ">");
      const seen = (key: string): string =>
        JSON.stringify(call("XINFO", "STREAM", key, "FULL", "COUNT", "0"));
      const facts = seen("s");
      call("COPY", "s", "copy");
      expect(seen("copy")).toBe(facts);
      const payload = Buffer.from(call("DUMP", "s") as string, "latin1");
      expect(call("RESTORE", "back", "0", payload)).toBe("OK");
      // The payload has one time for a consumer, also for the one that was never active.
      expect(seen("back")).toBe(
        facts.replace('"active-time",-1', `"active-time",${session.nowMs}`),
      );
      expect(Buffer.from(call("DUMP", "copy") as string, "latin1")).toEqual(payload);
      expect(sound(instance)).toBe(true);
      call("DEL", "s");
      call("DEL", "copy", "back");
      instance.engine.lazyFree(1_000_000);
      expect(sound(instance)).toBe(true);
    });

    test("a node that trimming has left without entries is not saved", () => {
      const session = open(instance, 2);
      for (let i = 1; i <= 3; i++) session.call("XADD", "s", `${i}-0`, "f", "v");
      session.call("XDEL", "s", "2-0");
      session.call("XTRIM", "s", "MINID", "2-0");
      const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1");
      expect([...payload.subarray(0, 2)]).toEqual([19, 1]);
      expect(session.call("RESTORE", "t", "0", payload)).toBe("OK");
      expect(session.call("XRANGE", "t", "-", "+")).toEqual([["3-0", ["f", "v"]]]);
    });

    test("damaged payloads do no harm", async () => {
      const session = open(instance, 4);
      for (let i = 1; i <= 9; i++) session.call("XADD", "s", `${i}-0`, "f", `${i}`, "g", "x");
      session.call("XDEL", "s", "3-0");
      session.call("XGROUP", "CREATE", "s", "g", "0");
      session.call("XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "STREAMS", "s", ">");
      session.call("XREADGROUP", "GROUP", "g", "d", "COUNT", "2", "STREAMS", "s", ">");
      instance.engine.setSetting(Setting.RdbCompression, 0);
      const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1").subarray(0, -10);
      let taken = 0;
      await forAll(
        rounds,
        fc.tuple(damagedPayloads([payload], [15, 19, 21]), fc.nat(7)),
        ([damaged, kept]) => {
          if (session.call("RESTORE", "k", "0", damaged, "REPLACE") !== "OK") return;
          if (session.call("TYPE", "k") !== "stream") return;
          session.call("XRANGE", "k", "-", "+");
          session.call("XREVRANGE", "k", "+", "-");
          session.call("XREADGROUP", "GROUP", "g", "e", "STREAMS", "k", ">");
          session.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", "0");
          session.call("XAUTOCLAIM", "k", "g", "z", "0", "-");
          session.call("XADD", "k", "*", "f", "1", "g", "2");
          session.call("XTRIM", "k", "MAXLEN", kept);
          session.call("XDEL", "k", "5-0", "6-0");
          session.call("XINFO", "STREAM", "k", "FULL");
          session.call("DUMP", "k");
          if (++taken % 500 === 0) expect(sound(instance)).toBe(true);
        },
      );
      expect(taken).toBeGreaterThan(0);
      expect(sound(instance)).toBe(true);
    }, 600_000);
  });
}

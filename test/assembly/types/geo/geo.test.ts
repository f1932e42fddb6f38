/** Geo commands. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { type Reply, Session, sound, startEngines } from "../../../support/engine/harness.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  engine.setSetting(Setting.ZsetMaxListpackEntries, 128);
  engine.setSetting(Setting.ZsetMaxListpackValue, 64);
  const session = new Session(instance);
  const call = (...argv: (string | number)[]): Reply | undefined => session.call(...argv);
  call("GEOADD", "k", 13.361389, 38.115556, "Palermo", 15.087269, 37.502669, "Catania");

  describe(`geo commands (${name})`, () => {
    test("errors and the commands for replicas", () => {
      engine.setSetting(Setting.Journal, 1);
      session.journalText();
      expect(call("GEOADD", "k", "CH", 181, 1, "x")).toEqual({
        error: "ERR invalid longitude,latitude pair 181.000000,1.000000",
      });
      expect(call("GEOADD", "k", "XX", "CH", 13, 38, "Palermo")).toBe(1);
      expect(session.journalText()).toContain(
        "*6\r\n$4\r\nzadd\r\n$1\r\nk\r\n$2\r\nXX\r\n$2\r\nCH\r\n$16\r\n3479065152021743\r\n",
      );
      engine.setSetting(Setting.Journal, 0);
      expect(call("GEODIST", "k", "Palermo", "Catania", "yd")).toEqual({
        error: "ERR unsupported unit provided. please use M, KM, FT, MI",
      });
      expect(call("GEOSEARCH", "k", "FROMMEMBER", "Palermo", "ASC", "DESC", "ANY")).toEqual({
        error: "ERR exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH",
      });
      expect(sound(instance)).toBe(true);
    });
  });
}

/** GEOSEARCH and GEORADIUS. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { type Reply, Session, startEngines } from "../../../support/engine/harness.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  engine.setSetting(Setting.ZsetMaxListpackEntries, 128);
  engine.setSetting(Setting.ZsetMaxListpackValue, 64);
  const session = new Session(instance);
  const call = (...argv: (string | number)[]): Reply | undefined => session.call(...argv);
  call("GEOADD", "k", 13.361389, 38.115556, "Palermo", 15.087269, 37.502669, "Catania");

  describe(`geo commands (${name})`, () => {
    test("WITHDIST has the digits of GEODIST, near and far", () => {
      for (let at = 0; at < 400; at++) {
        const scale = at % 2 === 0 ? 1 : 0.001;
        call("GEOADD", "many", (((at * 37) % 359) - 179) * scale, ((at % 167) - 83) * scale, at);
      }
      const found = call("GEORADIUSBYMEMBER", "many", 1, 7e7, "ft", "WITHDIST") as string[][];
      expect(found).toHaveLength(400);
      for (const [member = "", distance] of found) {
        expect(call("GEODIST", "many", 1, member, "ft")).toBe(distance);
      }
    });

    test("searches by radius and box, from a position and a member", () => {
      const from = ["FROMLONLAT", 15, 37];
      expect(call("GEOSEARCH", "k", ...from, "BYRADIUS", 200, "km", "ASC", "WITHDIST")).toEqual([
        ["Catania", "56.4413"],
        ["Palermo", "190.4424"],
      ]);
      expect(call("GEOSEARCH", "k", ...from, "BYBOX", 400, 100, "km")).toEqual([]);
      expect(call("GEOSEARCH", "k", ...from, "BYBOX", 400, 400, "km", "DESC")).toEqual([
        "Palermo",
        "Catania",
      ]);
      expect(call("GEORADIUSBYMEMBER_RO", "k", "Palermo", 200, "km", "COUNT", 1, "ASC")).toEqual([
        "Palermo",
      ]);
      expect(call("GEORADIUS", "k", 15, 37, 200, "km", "WITHHASH", "ASC", "COUNT", 1)).toEqual([
        ["Catania", 3479447370796909],
      ]);
      const found = ["FROMMEMBER", "Palermo", "BYRADIUS", 200, "km"];
      expect(call("GEOSEARCHSTORE", "to", "k", ...found, "STOREDIST")).toBe(2);
      expect(call("ZRANGE", "to", 0, -1, "WITHSCORES")).toEqual([
        "Palermo",
        "0",
        "Catania",
        "166.27415156960032",
      ]);
      expect(call("GEORADIUS", "none", 15, 37, 200, "km", "STORE", "to")).toBe(0);
      expect(call("EXISTS", "to")).toBe(0);
    });

    test("equal distances are ordered as by Redis", () => {
      for (let i = 0; i < 9; i++) call("GEOADD", "same", i % 2, 0, `p${i}`);
      const search = (...options: (string | number)[]): string =>
        String(call("GEOSEARCH", "same", "FROMLONLAT", 0, 0, "BYRADIUS", 500, "km", ...options));
      expect(search("ASC")).toBe("p0,p2,p4,p6,p8,p1,p3,p5,p7");
      expect(search("COUNT", 5)).toBe("p0,p2,p4,p6,p8");
      expect(search("DESC", "COUNT", 8)).toBe("p1,p3,p5,p7,p0,p8,p2,p4");
    });
  });
}

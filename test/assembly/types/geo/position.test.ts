/** Positions in replies and errors. The expected replies are those of redis-server 7.0.15. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { type Reply, Session, startEngines } from "../../../support/engine/harness.ts";

for (const instance of await startEngines()) {
  const { engine, name } = instance;
  engine.setSetting(Setting.ZsetMaxListpackEntries, 128);
  engine.setSetting(Setting.ZsetMaxListpackValue, 64);
  const session = new Session(instance);
  const call = (...argv: (string | number)[]): Reply | undefined => session.call(...argv);
  call("GEOADD", "k", 13.361389, 38.115556, "Palermo", 15.087269, 37.502669, "Catania");

  describe(`geo commands (${name})`, () => {
    test("positions are formatted as by Redis", () => {
      expect(call("ZSCORE", "k", "Palermo")).toBe("3479099956230698");
      expect(call("GEOPOS", "k", "Palermo", "none")).toEqual([
        ["13.36138933897018433", "38.11555639549629859"],
        null,
      ]);
      expect(call("GEOHASH", "k", "Palermo", "Catania", "none")).toEqual([
        "sqc8b49rny0",
        "sqdtr74hyu0",
        null,
      ]);
      expect(call("GEODIST", "k", "Palermo", "Catania")).toBe("166274.1516");
      expect(call("GEODIST", "k", "Palermo", "Catania", "MI")).toBe("103.3182");
      expect(call("GEODIST", "k", "Palermo", "none")).toBe(null);
    });

    test("an invalid position is formatted like printf's %f", () => {
      const shown = (longitude: string, latitude = "1"): string => {
        const reply = call("GEOADD", "k", longitude, latitude, "x") as { error: string };
        return reply.error.replace("ERR invalid longitude,latitude pair ", "");
      };
      // As in redis-server 7.0.15: close to a half, exactly a half (to even), up to the next integer, a sign.
      expect(shown("421.47109150")).toBe("421.471091,1.000000");
      expect(shown("200.0078125", "-200.0234375")).toBe("200.007812,-200.023438");
      expect(shown("199.9999996")).toBe("200.000000,1.000000");
      expect(shown("1e20", "-0")).toBe("100000000000000000000.000000,-0.000000");
      expect(shown("-1234.5", "-0.0000001")).toBe("-1234.500000,-0.000000");
      const prng = new Prng(20_261_121);
      for (let count = 0; count < 2000; count++) {
        const text = `${200 + prng.below(500)}.${String(prng.below(10_000_000)).padStart(7, "0")}5`;
        expect(shown(text)).toBe(`${Number(text).toFixed(6)},1.000000`);
      }
    });
  });
}

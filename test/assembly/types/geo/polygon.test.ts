/** GEOSEARCH and GEOSEARCHSTORE with BYPOLYGON. */
import { expect } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { err, testSteps } from "../../../support/engine/journal-steps.ts";
import { syntaxError, testEngines } from "../../../support/engine/transcript.ts";

const triangle = "BYPOLYGON 3 0 0 5 0 2 5";
const tooFew = err("GEOSEARCH BYPOLYGON must have at least 3 vertices");

testSteps("replies as Valkey 9.1 does, and journals the result", [
  ["GEOADD g 1 1 a 9 9 c", 2, "zadd g 3377822707026402 a 3386042809045974 c"],
  [`GEOSEARCH g ${triangle} WITHDIST`, [["a", "165831.3423"]]],
  [`GEOSEARCHSTORE d g ${triangle}`, 1, "ZADD d 3377822707026402 a"],
  [`GEOSEARCHSTORE d none ${triangle}`, 0, "DEL d"],
  ["GEOSEARCH g BYPOLYGON 2 0 0 5 0", tooFew],
  ["GEOSEARCH g BYPOLYGON 4 0 0 5 0 2 5", tooFew],
  ["GEOSEARCH g BYPOLYGON x 0 0 5 0 2 5", err("invalid number of vertices")],
  [
    "GEOSEARCH g BYPOLYGON 3 0 0 5 0 2 95",
    err("invalid longitude,latitude pair 2.000000,95.000000"),
  ],
  [`GEOSEARCH g FROMMEMBER a ${triangle}`, syntaxError],
  [`GEOSEARCH g ${triangle} BYRADIUS 1 m`, syntaxError],
]);

type Place = readonly [number, number];

/** The angles under which a place sees the edges add up to a turn for each time that they go around it. */
function isInside([x, y]: Place, vertices: readonly Place[]): boolean {
  const angles = vertices.map((vertex) => Math.atan2(vertex[1] - y, vertex[0] - x) / (2 * Math.PI));
  const steps = angles.map((angle, at) => angle - angles.at(at - 1)!);
  return Math.round(steps.reduce((sum, step) => sum + step - Math.round(step), 0)) % 2 !== 0;
}

testEngines(
  "finds every place inside, also of wide polygons and at the edges of the map",
  (session) => {
    const prng = new Prng(9);
    const areas = [
      [0, 0, 179, 85],
      [179, 84, 1, 1],
      [-90, -70, 90, 15],
      [13, 52, 0.01, 0.01],
    ] as const;
    for (const [x, y, width, height] of areas) {
      const offset = (): number => prng.below(2e6) / 1e6 - 1;
      const place = (): Place => [x + offset() * width, y + offset() * height];
      const names = Array.from({ length: 60 }, (_, at) => `p${at}`);
      session.call("DEL", "g");
      session.call("GEOADD", "g", ...names.flatMap((name) => [...place(), name]));
      const places = (session.call("GEOPOS", "g", ...names) as string[][]).map(
        ([a, b]): Place => [Number(a), Number(b)],
      );
      for (let round = 0; round < 60; round++) {
        const vertices = Array.from({ length: 3 + prng.below(6) }, place);
        const found = session.call(
          "GEOSEARCH",
          "g",
          "BYPOLYGON",
          vertices.length,
          ...vertices.flat(),
        );
        expect((found as string[]).sort()).toEqual(
          names.filter((_, at) => isInside(places[at]!, vertices)).sort(),
        );
      }
    }
  },
);

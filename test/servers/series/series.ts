/** A series with a rule and a mark, for the tests of whole servers. */
import { expect } from "bun:test";

export async function writeSeries(server, key: string): Promise<void> {
  const lines = [
    `TS.ADD ${key} 1 21.37 LABELS name ${key}`,
    `TS.CREATE ${key}:max`,
    `TS.CREATERULE ${key} ${key}:max AGGREGATION max 10`,
    `TS.MARK ${key} ADD site note`,
    `TS.MADD ${key} 12 2 ${key} 5 nan ${key} 14 1`,
  ];
  for (const line of lines) await server.must(...line.split(" "));
}

/** Adds a sample, which shows that the rule still has its open bucket. */
export async function expectSeries(server, key: string): Promise<void> {
  await server.must("TS.ADD", key, 20, 0);
  const samples = async (each) => (await server.must("TS.RANGE", each, "-", "+")).join(" ");
  expect(await samples(key)).toBe("1,21.37 5,NaN 12,2 14,1 20,0");
  expect(await samples(`${key}:max`)).toBe("0,21.37 10,2");
  expect(await server.must("TS.MARKS", key)).toEqual([5, 5, 1, 20, [["site", "note", 5, 5]]]);
}

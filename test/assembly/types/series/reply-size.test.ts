import { expect } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";
import { fill, run } from "./support.ts";

testEngines("empty buckets must fit maxmemory, and the error names the limit", (session) => {
  const errorOf = (line) => message(session.call(...line.split(" ")));
  run(session, "TS.ADD k 1000 1", "TS.ADD k 1800000000000 1");
  expect(errorOf("TS.RANGE k - + AGGREGATION avg 1000 EMPTY")).toMatch(/^OOM .* left for queries/);
  fill(session, "dense", 30_000);
  session.engine.setSetting(Setting.MaxMemory, 1 << 20);
  for (const filter of ["", "FILTER_BY_VALUE 0 99 "]) {
    for (const query of [
      `k - + ${filter}AGGREGATION avg 300000`,
      `dense - + ${filter}AGGREGATION avg 100`,
    ]) {
      expect(errorOf(`TS.RANGE ${query} EMPTY`)).toMatch(/^OOM the EMPTY buckets .*maxmemory/);
      expect(errorOf(`TS.RANGE ${query} EMPTY COUNT 24000`)).toBe("");
    }
  }
  expect(errorOf("TS.RANGE dense - + AGGREGATION avg 1000 EMPTY")).toBe("");
});

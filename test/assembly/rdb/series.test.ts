/** Tests loading time series from RDB files written by RedisTimeSeries 1.0 to 1.8.0. */
import { expect } from "bun:test";
import { LoadStatus } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { signed } from "../../support/engine/payload.ts";
import { loadAll, snapshotOf } from "../../support/engine/rdb.ts";
import { bytes, key } from "../../support/engine/rdb-file.ts";
import { testEngines } from "../../support/engine/transcript.ts";
import { bitsOf, seriesValue, string, unsigned } from "../types/series/format.ts";
import {
  oldAggregators,
  oldFile,
  oldRule,
  oldVersions,
  seriesRecord,
} from "../types/series/old-format.ts";
import { infoOf, rows, run } from "../types/series/support.ts";

const samples = (...times) => times.map((time) => [BigInt(time), bitsOf(time / 2)]);

for (const version of oldVersions) {
  testEngines(`version ${version} loads byte by byte, and every rule continues`, (session) => {
    const targets = oldAggregators.map((name) => seriesRecord({ version, key: name, source: "k" }));
    const source = seriesRecord({
      version,
      policy: 2,
      retention: 5000,
      labels: ["a", "b"],
      rules: oldAggregators.map((name) => oldRule(version, name, name)),
      chunks: [samples(2, 4)],
    });
    const file = oldFile(bytes(0xfe, 3), ...targets.toSpliced(6, 0, source));
    expect(loadAll(session.engine, file, 1)).toBe(LoadStatus.Done);
    expect(loadAll(session.engine, snapshotOf(session.engine))).toBe(LoadStatus.Done);
    run(session, "SELECT 3", "TS.ADD k 6 3", "TS.ADD k 10 9");
    expect(infoOf(session, "k")).toMatchObject({
      totalSamples: 4,
      retentionTime: 5000,
      chunkSize: 4096,
      chunkType: version === 0 ? "uncompressed" : "compressed",
      duplicatePolicy: version < 3 ? "block" : "last",
      labels: [["a", "b"]],
    });
    for (const name of oldAggregators) {
      const expected = session.call("TS.RANGE", "k", 0, 9, "AGGREGATION", name, 10);
      expect(session.call("TS.RANGE", name, "-", "+"), name).toEqual(expected);
    }
  });
}

testEngines("a long list of samples loads in pieces", (session) => {
  for (const count of [1024, 2500]) {
    const times = Array.from({ length: count }, (_, at) => at * 2);
    const file = oldFile(seriesRecord({ version: 1, chunks: [samples(...times)] }));
    expect(loadAll(session.engine, file, 999)).toBe(LoadStatus.Done);
    expect(session.call("TS.RANGE", "k", "-", "+")).toEqual(
      times.map((time) => [time, `${time / 2}`]),
    );
  }
});

testEngines("a list of samples must be in order, but may repeat the time 0", (session) => {
  const restore = (list) =>
    session.call("RESTORE", "k", 0, signed(seriesValue({ version: 1, chunks: [list] })), "REPLACE");
  expect(restore(samples(4, 2))).toEqual({ error: "ERR Bad data format" });
  expect(restore([...samples(0), [0n, bitsOf(7)], ...samples(2)])).toBe("OK");
  expect(session.call("TS.RANGE", "k", "-", "+")).toEqual(rows("0 7, 2 1"));
});

testEngines("the extremes of a bucket that is flagged as empty are ignored", (session) => {
  const rules = [oldRule(5, "min").with(-1, string("\x01"))];
  const source = seriesRecord({ version: 5, rules, chunks: [samples(2)] });
  loadAll(session.engine, oldFile(source, seriesRecord({ version: 5, key: "r", source: "k" })));
  run(session, "TS.ADD k 6 3");
  expect(session.call("TS.GET", "r", "LATEST")).toEqual([0, "3"]);
});

testEngines("only files without sources get them filled in, and never in a circle", (session) => {
  const record = (name, target) =>
    seriesRecord({ version: 1, key: name, rules: [oldRule(1, "sum", target)] });
  loadAll(session.engine, oldFile(record("a", "b"), record("b", "a"), record("c", "c")));
  expect(["a", "b", "c"].map((name) => infoOf(session, name).sourceKey)).toEqual([
    null,
    null,
    null,
  ]);
  run(
    session,
    "TS.CREATE k",
    "TS.CREATE r",
    "TS.CREATERULE k r AGGREGATION sum 10",
    "DEL r",
    "TS.CREATE r",
  );
  loadAll(session.engine, snapshotOf(session.engine));
  expect(infoOf(session, "r").sourceKey).toBe(null);
});

testEngines(
  "a series of valkey-timeseries stops the load, or is left out on request",
  (session) => {
    const identity = seriesValue({ version: 1 }).subarray(1, 10);
    const file = oldFile(key(7, "other", identity, unsigned(77), 0), seriesRecord({ version: 1 }));
    expect(loadAll(session.engine, file, 1)).toBe(LoadStatus.ModuleData);
    session.engine.setSetting(Setting.RdbLoadUnknown, 1);
    expect(loadAll(session.engine, file, 1)).toBe(LoadStatus.Done);
    session.engine.setSetting(Setting.RdbLoadUnknown, 0);
    expect(session.call("KEYS", "*")).toEqual(["k"]);
  },
);

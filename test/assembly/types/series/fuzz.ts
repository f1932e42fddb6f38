/** Damages payloads of time series and the parts that shards send. The engine must refuse them, or hold a valid series. */
import { expect } from "bun:test";
import { LoadStatus } from "../../../../assembly/abi.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { type Instance, Session, sound } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { loadAll } from "../../../support/engine/rdb.ts";
import { message } from "../../../support/engine/transcript.ts";
import { bitsOf, seriesValue } from "./format.ts";
import { oldAggregators, oldFile, oldRule, oldVersions, seriesRecord } from "./old-format.ts";

const aggregators = "min sum avg first std.p twa countall".split(" ");

function damage(prng: Prng, bytes: Buffer): Buffer {
  const copy = Buffer.from(bytes);
  for (let count = 1 + prng.below(3); count > 0; count--) {
    const at = prng.below(copy.length);
    copy[at] = prng.pick([prng.below(256), copy[at] ^ (1 << prng.below(8)), 0, 1, 0x81, 255]);
  }
  return prng.chance(0.1) ? copy.subarray(0, prng.below(copy.length)) : copy;
}

/** Changes, reads and saves the series `k`, which came from damaged input. */
function useSeries(session: Session, prng: Prng, name: string): void {
  session.call("TS.ADD", "k", prng.pick([5, 850, 2000]), 1, "ON_DUPLICATE", "LAST");
  session.call("TS.DEL", "k", prng.below(900), prng.below(2000));
  session.call("TS.REVRANGE", "k", "-", "+", "COUNT", 50, "AGGREGATION", name, 10, "EMPTY");
  session.call("TS.GET", "r", "LATEST");
  session.call("TS.INFO", "k", "DEBUG");
  session.call("TS.MARKS", "k");
  expect(
    session.call("RESTORE", "k", 0, Buffer.from(session.call("DUMP", "k"), "latin1"), "REPLACE"),
  ).toBe("OK");
}

/** Returns how many payloads were accepted. */
export function runFuzz(instance: Instance, seed: number, rounds: number): number {
  const prng = new Prng(seed);
  const session = new Session(instance);
  session.call("FLUSHALL");
  session.call(
    "TS.CREATE",
    "k",
    "RETENTION",
    prng.pick([0, 500]),
    prng.pick(["COMPRESSED", "UNCOMPRESSED"]),
    "LABELS",
    "a",
    "b",
  );
  const name = prng.pick(aggregators);
  session.call("TS.CREATE", "r");
  session.call("TS.CREATERULE", "k", "r", "AGGREGATION", name, 100);
  if (prng.chance(0.5)) session.call("TS.MARK", "k", "ADD", "site", "note");
  for (let at = prng.below(40); at > 0; at--)
    session.call("TS.ADD", "k", prng.below(900), prng.below(999) / 10);
  const body = Buffer.from(session.call("DUMP", "k"), "latin1").subarray(0, -10);
  const search = [
    "-",
    "+",
    "WITHLABELS",
    "FILTER",
    "a=b",
    ...prng.pick([[], ["GROUPBY", "a", "REDUCE", "avg"]]),
  ];
  const part = Buffer.from(session.call("TS.MRANGE", "ATOLL-PART", ...search)[1], "latin1");
  let accepted = 0;
  for (let round = 0; round < rounds; round++) {
    const damaged = damage(prng, part);
    instance.engine.memory.bytes.set(
      damaged,
      instance.build.exports.adoptParts(session.handle, damaged.length),
    );
    expect(message(session.call("TS.MRANGE", ...search))).toMatch(/^$|invalid part/);
    if (session.call("RESTORE", "k", 0, signed(damage(prng, body)), "REPLACE") !== "OK") continue;
    if (session.call("TYPE", "k") !== "TSDB-TYPE") continue;
    accepted++;
    useSeries(session, prng, name);
  }
  expect(sound(instance), `seed ${seed}`).toBe(true);
  session.free();
  return accepted;
}

/** Damages payloads and whole files in versions 0 to 6. Returns how many were accepted. */
export function fuzzOldVersions(instance: Instance, seed: number, rounds: number): number {
  const prng = new Prng(seed);
  const session = new Session(instance);
  const version = oldVersions[seed % oldVersions.length];
  const name = prng.pick(oldAggregators);
  const convert = prng.pick([Number, Math.fround, (value) => Math.floor(value) / 7]);
  const samples = Array.from({ length: prng.below(prng.chance(0.03) ? 2500 : 20) }, (_, at) => [
    BigInt(at * 9 + prng.below(3)),
    bitsOf(convert(prng.below(999) / 10)),
  ]);
  const options = {
    version,
    retention: prng.pick([0, 500]),
    isPlain: prng.chance(0.5),
    labels: ["a", "b"],
    rules: [oldRule(version, name), oldRule(version, prng.pick(oldAggregators), "s")],
    chunks: [samples.slice(0, 8), samples.slice(8)],
  };
  const payload = seriesValue(options);
  const file = oldFile(seriesRecord(options), seriesRecord({ version, key: "r", source: "k" }));
  expect(loadAll(instance.engine, file)).toBe(LoadStatus.Done);
  let accepted = 0;
  for (let left = rounds; left > 0; left--) {
    const isRead = prng.chance(0.3)
      ? loadAll(instance.engine, damage(prng, file), 1 + prng.below(file.length)) ===
        LoadStatus.Done
      : session.call("RESTORE", "k", 0, signed(damage(prng, payload)), "REPLACE") === "OK";
    if (!isRead || session.call("TYPE", "k") !== "TSDB-TYPE") continue;
    accepted++;
    if (prng.chance(0.1)) expect(sound(instance), `seed ${seed}`).toBe(true);
    useSeries(session, prng, name);
  }
  expect(sound(instance), `seed ${seed}`).toBe(true);
  session.free();
  return accepted;
}

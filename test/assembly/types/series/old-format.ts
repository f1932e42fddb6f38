/** Time series as the modules 1.0 to 1.8.0 wrote them, in versions 0 to 6 of the format. */
import { bytes, key, rdbFile } from "../../../support/engine/rdb-file.ts";
import { double, seriesValue, string, unsigned } from "./format.ts";

export const oldVersions = [0, 1, 2, 3, 4, 5, 6];
/** In the order of their numbers in files, from 1 on. */
export const oldAggregators =
  "min max sum avg count first last range std.p std.s var.p var.s".split(" ");

function stateOf(version: number, aggregator: string) {
  if (["min", "max", "range"].includes(aggregator))
    return [double(2), double(1), version < 6 ? string("\0") : ""];
  if (aggregator === "avg") return [double(3), double(2), version >= 4 ? unsigned(0) : ""];
  if (aggregator.includes(".")) return [double(3), double(5), unsigned(2)];
  const result = { sum: 3, count: 2, first: 1, last: 2 }[aggregator];
  return [double(result), version >= 3 ? unsigned(0) : ""];
}

/** Returns a rule with buckets of 10 ms. The first bucket is open, and has seen the values 1 and 2. */
export function oldRule(version: number, aggregator: string, target = "r") {
  return [
    string(target),
    unsigned(10),
    version >= 6 ? unsigned(0) : "",
    unsigned(oldAggregators.indexOf(aggregator) + 1),
    unsigned(0),
    ...stateOf(version, aggregator),
  ];
}

/** Returns a series with its key, as a record of an RDB file. */
export function seriesRecord(options): Buffer {
  return key(7, options.key ?? "k", seriesValue(options).subarray(1));
}

export function oldFile(...records: Uint8Array[]): Buffer {
  return rdbFile("REDIS0009", bytes(...records));
}

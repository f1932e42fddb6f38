/** Every call on time series of the package `redis`, and the commands that Telegraf and Grafana send. */
import { expect } from "bun:test";
import { expectAllTried } from "./offered.ts";

/** Their commands are of Redis 8.10. */
const later = ["nRange", "nRevRange", "read", "queryLabels", "queryLabelValues"];
const sample = (timestamp, value) => ({ timestamp, value });

/** The calls such as `mRevRangeWithLabelsGroupBy`. `hall` and `yard` are in different shards. */
function rangeCalls() {
  const calls = [];
  for (const name of ["mRange", "mRevRange"]) {
    const ordered = (rows) => (name === "mRange" ? rows : rows.toReversed());
    for (const [shown, selected] of [[""], ["WithLabels"], ["SelectedLabels", "kind"]]) {
      const args = ["-", "+", ...(selected ? [selected] : []), "kind=t"];
      const labels = shown === "" ? {} : { labels: expect.objectContaining({ kind: "t" }) };
      const entry = (rows) => (shown === "" ? ordered(rows) : group(rows));
      const group = (rows) => expect.objectContaining({ ...labels, samples: ordered(rows) });
      const buckets = { AGGREGATION: { types: ["MIN", "MAX"], timeBucket: 100 } };
      const extremes = (values) => entry([{ timestamp: 0, values }]);
      calls.push(
        [
          `${name}${shown}`,
          args,
          { hall: entry([sample(1, 0.5), sample(12, 3)]), yard: entry([sample(1, 7)]) },
        ],
        [
          `${name}${shown}GroupBy`,
          [...args, { label: "kind", REDUCE: "SUM" }],
          { "kind=t": group([sample(1, 7.5), sample(12, 3)]) },
        ],
        [
          `${name}${shown}MultiAggr`,
          [...args, buckets],
          { hall: extremes([0.5, 3]), yard: extremes([7, 7]) },
        ],
      );
    }
  }
  return calls;
}

export async function expectSeriesCalls(client): Promise<void> {
  for (const key of ["hall", "{hall}:sum", "yard"]) await client.del(key);
  const options = {
    RETENTION: 5000,
    ENCODING: "COMPRESSED",
    LABELS: { kind: "t" },
    IGNORE: { maxTimeDiff: 1, maxValDiff: 0.25 },
  };
  const rule = { key: "{hall}:sum", timeBucket: 10, aggregationType: "SUM" };
  const info = {
    totalSamples: 2,
    retentionTime: 5000,
    chunkSize: 128,
    labels: [{ name: "kind", value: "t" }],
    rules: [rule],
    ignoreMaxTimeDiff: 1,
  };
  const buckets = { AGGREGATION: { types: ["SUM", "COUNT"], timeBucket: 100 } };
  const newest = (labels) => ({
    hall: { ...labels, sample: sample(12, 3) },
    yard: { ...labels, sample: sample(1, 7) },
  });
  const calls = [
    ["create", ["hall", options], "OK"],
    ["alter", ["hall", { CHUNK_SIZE: 128 }], "OK"],
    ["add", ["yard", 1, 7, { ...options, ON_DUPLICATE: "LAST" }], 1],
    ["create", [rule.key], "OK"],
    ["createRule", ["hall", rule.key, "SUM", 10], "OK"],
    [
      "mAdd",
      [
        [
          { key: "hall", ...sample(1, 0.5) },
          { key: "hall", ...sample(5, 1) },
        ],
      ],
      [1, 5],
    ],
    ["incrBy", ["hall", 4, { TIMESTAMP: 12 }], 12],
    ["decrBy", ["hall", 2, { TIMESTAMP: 12 }], 12],
    ["del", ["hall", 2, 9], 1],
    ["get", [rule.key, { LATEST: true }], sample(10, 3)],
    ["range", [rule.key, "-", "+"], [sample(0, 0.5)]],
    [
      "revRange",
      ["hall", 0, 20, { COUNT: 1, ALIGN: "-", AGGREGATION: { type: "AVG", timeBucket: 5 } }],
      [sample(10, 3)],
    ],
    ["rangeMultiAggr", ["hall", "-", "+", buckets], [{ timestamp: 0, values: [3.5, 2] }]],
    ["revRangeMultiAggr", ["hall", "-", "+", buckets], [{ timestamp: 0, values: [3.5, 2] }]],
    ["info", ["hall"], expect.objectContaining(info)],
    [
      "infoDebug",
      ["hall"],
      expect.objectContaining({
        keySelfName: "hall",
        chunks: [expect.objectContaining({ samples: 2 })],
      }),
    ],
    ["queryIndex", ["kind=t"], ["hall", "yard"]],
    ["mGet", ["kind=t"], newest({})],
    ["mGetWithLabels", ["kind=t"], newest({ labels: { kind: "t" } })],
    ["mGetSelectedLabels", ["kind=t", "room"], newest({ labels: { room: null } })],
    ...rangeCalls(),
    ["deleteRule", ["hall", rule.key], "OK"],
  ];
  for (const [name, args, result] of calls)
    expect(await client.ts[name](...args), name).toEqual(result);
  expectAllTried(client.ts, [...calls.map(([name]) => name), ...later]);
  for (const key of ["hall", "{hall}:sum", "yard"]) await client.del(key);
}

export async function expectTelegrafAndGrafana(client): Promise<void> {
  const call = (line) => client.must(...line.split(" "));
  await call("DEL cpu_idle");
  for (const time of [1000, 2000]) {
    await call(`TS.ADD cpu_idle ${time} 97.5 LABELS cpu cpu-total host edge`);
    expect(await call("EXPIRE cpu_idle 3600")).toBe(1);
  }
  const labels = [
    ["cpu", "cpu-total"],
    ["host", "edge"],
  ];
  const samples = [
    [1000, "97.5"],
    [2000, "97.5"],
  ];
  expect(await call("TS.QUERYINDEX host=edge")).toEqual(["cpu_idle"]);
  expect(await call("TS.GET cpu_idle")).toEqual(samples[1]);
  expect(await call("TS.INFO cpu_idle")).toContainEqual(labels);
  expect(await call("TS.MGET WITHLABELS FILTER host=edge")).toEqual([
    ["cpu_idle", labels, samples[1]],
  ]);
  expect(await call("TS.RANGE cpu_idle 0 9000 AGGREGATION avg 1000")).toEqual(samples);
  expect(await call("TS.MRANGE 0 9000 5000 WITHLABELS FILTER host=edge")).toEqual([
    ["cpu_idle", labels, samples],
  ]);
  const [[name, , rows]] = await call(
    "TS.MRANGE 0 9000 AGGREGATION max 1000 WITHLABELS FILTER host=edge GROUPBY cpu REDUCE avg",
  );
  expect([name, rows]).toEqual(["cpu=cpu-total", samples]);
}

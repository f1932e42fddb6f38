/** Time series: their memory beside Redis's encoding, the cost of adding and reading, and how both grow. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { outputDirectory } from "../../build/wasm.ts";
import { Prng } from "../../src/base/prng.ts";
import { infoNumber } from "../../src/resp/info-fields.ts";
import { bitsOf, gorilla } from "../assembly/types/series/format.ts";
import { RespClient } from "../support/clients/resp-client.ts";
import { outputOf } from "../support/run/programs.ts";
import { elapse } from "../support/run/time.ts";
import { startServer } from "../support/servers/server.ts";
import { compared, judgeDataType } from "./compared.ts";
import { runLoad } from "./load.ts";
import { type Programs, progress, type Size, say, startPair, stopPair } from "./pair.ts";
import { table, times } from "./report.ts";
import { BenchServer } from "./server.ts";

const DATA_PACKAGE = "vega-datasets@3.3.1";
const FIRST_MS = 1_800_000_000_000;
const prng = new Prng(1);

/** NOAA's hourly normals of Seattle: pressure, temperature and wind. The package has 17 MB, so only this fetches it. */
async function realReadings(): Promise<number[][]> {
  const folder = join(outputDirectory, DATA_PACKAGE);
  const file = "package/data/seattle-weather-hourly-normals.csv";
  if (!existsSync(join(folder, file))) {
    mkdirSync(folder, { recursive: true });
    const archive = await outputOf([
      "npm",
      "pack",
      "--silent",
      "--pack-destination",
      folder,
      DATA_PACKAGE,
    ]);
    await outputOf(["tar", "-C", folder, "-xzf", join(folder, archive), file]);
  }
  const lines = readFileSync(join(folder, file), "utf8").trim().split("\n").slice(1);
  return [1, 2, 3].map((column) => lines.map((line) => Number(line.split(",")[column])));
}

/** A temperature that swings by five degrees in a day, with noise of up to a tenth of a degree. */
function generated(places: number, count = 20_000): number[] {
  return Array.from({ length: count }, (_, at) =>
    Number((20 + 5 * Math.sin(at / 13_751) + prng.below(2001) / 1e4 - 0.1).toFixed(places)),
  );
}

function timed(values: number[], jitterMs: number): number[][] {
  return values.map((value, at) => [
    FIRST_MS + at * 1000 + prng.below(2 * jitterMs + 1) - jitterMs,
    value,
  ]);
}

async function addAll(client, key: string, samples: number[][]): Promise<void> {
  await client.must("TS.CREATE", key);
  for (let at = 0; at < samples.length; at += 1000) {
    await client.must(
      "TS.MADD",
      ...samples.slice(at, at + 1000).flatMap((sample) => [key, ...sample]),
    );
  }
}

/** Returns the shortest decimal that gives this 32-bit float, as Go and Java print it. */
function shortestText(float: number): number {
  let digits = 1;
  while (Math.fround(Number(float.toPrecision(digits))) !== float) digits++;
  return Number(float.toPrecision(digits));
}

/** Compares memory and files for readings that have passed through 32-bit floats. `BENCH_FLOATS` adds a raw file of them. */
export async function measureFloats(): Promise<void> {
  const real = await realReadings();
  const convert = (change) => real.map((values) => values.map(change));
  const full = generated(12).map(Math.fround);
  const sets = {
    "Seattle, decimals": real,
    "Seattle, rounded to floats": convert(Math.fround),
    "Seattle, scaled as floats": convert((value) =>
      Math.fround(Math.round(value * 10) * Math.fround(0.1)),
    ),
    "three decimals, rounded to floats": [generated(3).map(Math.fround)],
    "full floats": [full],
    "full floats, shortest text": [full.map(shortestText)],
  };
  const path = process.env["BENCH_FLOATS"];
  if (path !== undefined) {
    const floats = [...new Float32Array(await Bun.file(path).arrayBuffer())];
    sets["the file"] = [floats];
    sets["the file, shortest text"] = [floats.map(shortestText)];
  }
  const rows = [["bytes a sample", "Redis's bits", "memory", "RDB", "append-only file"]];
  for (const [name, columns] of Object.entries(sets)) {
    const server = await startServer({ args: ["--appendonly", "yes"] });
    try {
      const client = await server.connect();
      let bits = 0;
      let memory = 0;
      for (const [at, values] of columns.entries()) {
        const key = `hall:sensor:00${at}`;
        const samples = timed(values, 0);
        await client.pipeline(samples.map((sample) => ["TS.ADD", key, ...sample]));
        bits += redisBits(samples);
        memory += await client.must("MEMORY", "USAGE", key, "SAMPLES", 0);
      }
      await client.must("SAVE");
      const rdb = Bun.file(join(server.directory, "dump.rdb")).size;
      const aof = infoNumber(await client.must("INFO", "persistence"), "aof_current_size");
      const count = columns.flat().length;
      rows.push([name, ...[bits / 8, memory, rdb, aof].map((bytes) => (bytes / count).toFixed(2))]);
      client.close();
    } finally {
      await server.stop();
    }
  }
  say(`\n${table(rows)}`);
}

function redisBits(samples: number[][]): number {
  return gorilla(samples.map(([time, value]) => [BigInt(time), bitsOf(value)])).bits.length;
}

/** Each row has a new server, which gets some million samples as restored copies. So the process's growth can be measured. */
async function measureMemory(programs: Programs, scale: number): Promise<void> {
  const sets = {
    "Seattle's weather": await realReadings(),
    "one decimal": [generated(1)],
    "two decimals": [generated(2)],
    "three decimals": [generated(3)],
    "random doubles": [
      Array.from(
        { length: 20_000 },
        () => (prng.below(2 ** 26) * 2 ** 27 + prng.below(2 ** 27)) / 2 ** 53,
      ),
    ],
  };
  const rounds = Math.ceil(10 * scale);
  const rows = [["bytes a sample", "times", "Redis's bits", "used_memory", "resident", "ratio"]];
  for (const [name, columns] of Object.entries(sets)) {
    for (const jitterMs of [0, 20]) {
      progress(name);
      const all = columns.map((values) => timed(values, jitterMs));
      const count = all.flat().length;
      const bits = all.map(redisBits);
      const redis = bits.reduce((sum, each) => sum + each) / 8 / count;
      const server = await BenchServer.start({
        name: "atoll",
        command: programs.atoll,
        mode: "standalone",
      });
      try {
        const client = await RespClient.connect({ port: server.port });
        for (const [at, samples] of all.entries()) await addAll(client, `first:${at}`, samples);
        const script =
          "for i = 1, ARGV[2] do redis.call('RESTORE', KEYS[1] .. ARGV[1] .. ':' .. i, 0, redis.call('DUMP', KEYS[1])) end";
        const copyAll = async (round, copies) => {
          for (const at of all.keys())
            await client.must("EVAL", script, 1, `first:${at}`, round, copies);
        };
        const settled = () =>
          elapse(3000 * scale).then(async () => [await server.usedMemoryBytes(), server.ownBytes]);
        await copyAll("warm", 100);
        const before = await settled();
        for (let round = 0; round < rounds; round++) await copyAll(round, 100);
        const [used, resident] = (await settled()).map(
          (bytes, at) => (bytes - before[at]) / count / (100 * rounds),
        );
        rows.push([
          name,
          jitterMs === 0 ? "even" : "± 20 ms",
          ...[redis, used, resident].map((bytes) => bytes.toFixed(2)),
          times(resident / redis),
        ]);
        client.close();
      } finally {
        await server.stop();
      }
    }
  }
  say(`\n${table(rows)}`);
}

async function cpuMsOf(server: BenchServer, work: () => Promise<unknown>): Promise<number> {
  const before = server.mainCpuMs;
  await work();
  return server.mainCpuMs - before;
}

async function measureReads(server: BenchServer, client): Promise<void> {
  const rows = [["million samples a second, of a series with", "200 000", "2 000 000"]];
  const sizes = [200_000, 2_000_000];
  for (const size of sizes) await addAll(client, `read:${size}`, timed(generated(2, size), 20));
  for (const aggregator of ["avg", "max", "std.p", "twa"]) {
    const row = [aggregator];
    for (const size of sizes) {
      const read = async () => {
        for (let done = 0; done < 4e7; done += size)
          await client.must(
            "TS.RANGE",
            `read:${size}`,
            "-",
            "+",
            "AGGREGATION",
            aggregator,
            3_600_000,
          );
      };
      row.push((4e4 / (await cpuMsOf(server, read))).toFixed(0));
    }
    rows.push(row);
  }
  say(`\n${table(rows)}`);
}

async function measureMany(server: BenchServer, client): Promise<void> {
  const sizes = [10_000, 100_000];
  const names = [
    "bytes, with ten samples and two labels",
    "µs to create and fill",
    "µs in TS.MGET of all",
    "µs in TS.MRANGE ... GROUPBY of all",
    "ns in a search for one",
    "ns in a search for a list of two",
  ];
  const rows = [["for each series, of", ...sizes.map(String)], ...names.map((name) => [name])];
  for (const size of sizes) {
    await client.must("FLUSHALL", "SYNC");
    const before = await server.usedMemoryBytes();
    const samples = timed(generated(2, 10), 20);
    const fillMs = await cpuMsOf(server, async () => {
      for (let first = 0; first < size; first += 500) {
        const keys = Array.from({ length: 500 }, (_, at) => `sensor:${first + at}`);
        await client.pipeline(
          keys.map((key) => ["TS.CREATE", key, "LABELS", "kind", "t", "id", key]),
        );
        await client.must(
          "TS.MADD",
          ...keys.flatMap((key) => samples.flatMap((sample) => [key, ...sample])),
        );
      }
    });
    const bytes = (await server.usedMemoryBytes()) - before;
    const repeated = async (line, total) => {
      const run = async () => {
        for (let done = 0; done < total; done += size) await client.must(...line.split(" "));
      };
      return ((await cpuMsOf(server, run)) * 1000) / total;
    };
    const figures = [
      bytes / size,
      (fillMs * 1000) / size,
      await repeated("TS.MGET FILTER kind=t", 1e6),
      await repeated(
        "TS.MRANGE - + AGGREGATION avg 60000 FILTER kind=t GROUPBY kind REDUCE max",
        1e6,
      ),
      1000 * (await repeated("TS.QUERYINDEX id=sensor:7", 1e8)),
      1000 * (await repeated("TS.QUERYINDEX id=(sensor:7,sensor:8)", 1e8)),
    ];
    for (const [at, figure] of figures.entries()) rows[at + 1].push(figure.toFixed(1));
  }
  say(`\n${table(rows)}`);
}

async function measureRefusal(server: BenchServer, client): Promise<void> {
  await addAll(client, "gap", [
    [1000, 1],
    [FIRST_MS, 1],
  ]);
  const before = server.ownBytes;
  const ms = await cpuMsOf(server, () =>
    client.call(..."TS.RANGE gap - + AGGREGATION avg 1000 EMPTY".split(" ")),
  );
  const megabytes = (server.ownBytes - before) / 1e6;
  say(
    `\nRefusing 1.8 billion empty buckets takes ${ms.toFixed(1)} ms and ${megabytes.toFixed(1)} MB.`,
  );
}

export async function measureLateSamples(server: BenchServer, client): Promise<void> {
  const day = 86_400_000;
  const rows = [["1 000 late samples in a day of 86 400, with three daily rules", "ms"]];
  const late = Array.from({ length: 1000 }, (_, at) => ["late", at * 1000 + 1, 20]);
  const mixed = late.flatMap((sample, at) => [...sample, "late", day + 1 + at, 20]);
  const ways = {
    "in one TS.MADD": [["TS.MADD", ...late.flat()]],
    "alternating with new samples": [["TS.MADD", ...mixed]],
    "as separate commands": late.map((sample) => ["TS.ADD", ...sample]),
  };
  for (const [name, commands] of Object.entries(ways)) {
    await client.must("FLUSHALL", "SYNC");
    await addAll(
      client,
      "late",
      generated(2, 86_400).map((value, at) => [at * 1000, value]),
    );
    for (const aggregator of ["avg", "max", "twa"]) {
      await client.must("TS.CREATE", aggregator);
      await client.must("TS.CREATERULE", "late", aggregator, "AGGREGATION", aggregator, day);
    }
    await client.must("TS.ADD", "late", day, 20);
    const ms = await cpuMsOf(server, async () => {
      for (const command of commands) await client.must(...command);
    });
    rows.push([name, ms.toFixed(0)]);
  }
  say(`\n${table(rows)}`);
}

export async function measureSeries(
  { rounds, scale }: Size & { readonly scale: number },
  programs: Programs,
): Promise<void> {
  await measureMemory(programs, scale);
  await measureFloats();
  const pair = await startPair("standalone", programs);
  const client = await RespClient.connect({ port: pair.atoll.port });
  const rows = [["", "median", "least", "most"]];
  try {
    await measureRefusal(pair.atoll, client);
    await measureReads(pair.atoll, client);
    await measureLateSamples(pair.atoll, client);
    await measureMany(pair.atoll, client);
    await client.must("CONFIG", "SET", "ts-duplicate-policy", "last");
    for (const [pipeline, requests] of [
      [1, 60_000],
      [16, 400_000],
    ]) {
      // Each of 1 000 sensors gets a new value, and the server's time.
      const adding = (server, line) => async () =>
        (
          await runLoad(programs.benchmark, server, {
            args: ["-r", "1000", ...line.split(" ")],
            pipeline,
            requests,
          })
        ).cpuMicros;
      const sides = [
        adding(pair.atoll, "TS.ADD s:__rand_int__ * __rand_int__e-1"),
        adding(pair.redis, "XADD s:__rand_int__ * v __rand_int__e-1"),
      ];
      rows.push(
        await compared(`processor time: TS.ADD by Redis's XADD, x${pipeline}`, rounds, ...sides),
      );
    }
  } finally {
    client.close();
    await stopPair(pair);
  }
  progress("");
  say(`\n${table(rows)}`);
  const samples = timed(generated(2, 500_000), 20);
  const fill = async (each) => {
    await each.must("CONFIG", "SET", "ts-duplicate-policy", "last");
    await addAll(each, "long", samples);
  };
  const requests = {
    [`TS.RANGE long - ${FIRST_MS + 10_000_000} AGGREGATION avg 3600000`]: 1600,
    "TS.ADD s:__rand_int__ * __rand_int__e-1": 200_000,
  };
  await judgeDataType({ name: "500 000 samples", fill, requests }, rounds, programs);
}

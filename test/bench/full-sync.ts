/** Measures how long a full synchronization takes: from REPLICAOF until the replica has loaded all data. */

import { pace } from "../support/run/time.ts";
import { type BatchOf, fill, smallKeys } from "./load.ts";
import { median, times, verdict } from "./report.ts";
import type { BenchServer } from "./server.ts";

const RATIO_MAX = 1;

/** A data set of about half a gigabyte. */
export interface SyncData {
  readonly name: string;
  readonly keys: number;
  readonly batch: BatchOf;
}

const VALUE_BYTES = 100_000;
const VALUES_PER_BATCH = 20;
const SYNC_WITHIN_MS = 300_000;

export const SYNC_DATA: readonly SyncData[] = [
  { name: "values of 100 KB", keys: 10_000, batch: { size: VALUES_PER_BATCH, make: values } },
  { name: "small keys", keys: 5_000_000, batch: smallKeys },
];

/** Values that cannot be compressed: each is another part of the same random bytes. */
function values(from: number, count: number): Buffer {
  const parts: Buffer[] = [];
  for (let index = from; index < from + count; index++) {
    const key = `value:${String(index).padStart(10, "0")}`;
    const start = (index * 31) % VALUE_BYTES;
    parts.push(
      Buffer.from(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${VALUE_BYTES}\r\n`),
      randomBytes.subarray(start, start + VALUE_BYTES),
      Buffer.from("\r\n"),
    );
  }
  return Buffer.concat(parts);
}

const randomBytes = Buffer.concat(
  Array.from({ length: (2 * VALUE_BYTES) / 50_000 }, () =>
    Buffer.from(crypto.getRandomValues(new Uint8Array(50_000))),
  ),
);

/** Fills the primary with a part of the data. */
export async function prepare(primary: BenchServer, data: SyncData, scale: number): Promise<void> {
  const client = await primary.connect();
  await client.send(["FLUSHALL"], SYNC_WITHIN_MS);
  client.close();
  await fill(primary, Math.round(data.keys * scale), data.batch);
}

export interface SyncTimes {
  readonly elapsedMs: number;
  /** Processor time of both servers. It depends less on what else the machine does. */
  readonly cpuMs: number;
}

/** Measures one full synchronization of an empty replica. */
export async function syncOnce(primary: BenchServer, replica: BenchServer): Promise<SyncTimes> {
  const cpuMs = (): number => primary.totalCpuMs + replica.totalCpuMs;
  const client = await replica.connect();
  try {
    await client.call("REPLICAOF", "NO", "ONE");
    await client.send(["FLUSHALL", "SYNC"], SYNC_WITHIN_MS);
    const cpuBeforeMs = cpuMs();
    const startedAt = performance.now();
    await client.call("REPLICAOF", "127.0.0.1", String(primary.port));
    while (!(await client.text("INFO", "replication")).includes("master_link_status:up")) {
      const elapsedMs = performance.now() - startedAt;
      if (elapsedMs > SYNC_WITHIN_MS) throw new Error(`${replica.name}: no full synchronization`);
      await pace(5);
    }
    return { elapsedMs: performance.now() - startedAt, cpuMs: cpuMs() - cpuBeforeMs };
  } finally {
    client.close();
  }
}

export const SYNC_HEADER = [
  ...["", "redis s", "atoll s", "ratio", "bar"],
  ...["redis cpu s", "atoll cpu s", "ratio"],
] as const;

/** Returns one line of the table, from the runs of both servers. */
export function syncRow(
  name: string,
  redis: readonly SyncTimes[],
  atoll: readonly SyncTimes[],
): string[] {
  const compare = (time: keyof SyncTimes) => {
    const [theirs, ours] = [redis, atoll].map((runs) => median(runs.map((run) => run[time]))) as [
      number,
      number,
    ];
    const seconds = [theirs, ours].map((value) => (value / 1000).toFixed(2));
    return { ratio: ours / theirs, cells: [...seconds, times(ours / theirs)] };
  };
  const { ratio, cells } = compare("elapsedMs");
  return [
    name,
    ...cells,
    verdict(ratio <= RATIO_MAX, `<= ${RATIO_MAX}`),
    ...compare("cpuMs").cells,
  ];
}

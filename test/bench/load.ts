/** Load for a server: redis-benchmark for speed, and our own function to create many different keys. */
import type { BenchServer } from "./server.ts";

/** What gets the load: a server, or a proxy with its server. */
export type Target = Pick<BenchServer, "name" | "port" | "cpuMs">;

export interface Load {
  /** Arguments for redis-benchmark. They win over the general ones. */
  readonly args: readonly string[];
  readonly pipeline: number;
  readonly requests: number;
}

export interface Measured {
  readonly perSecond: number;
  /** Processor time of the server per command, user and system. */
  readonly cpuMicros: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export const CLIENTS = 50;
/** Number of keys, members or fields that a test uses. */
export const KEYSPACE = 100_000;

/** Runs redis-benchmark once against the server. */
export async function runLoad(benchmark: string, server: Target, load: Load): Promise<Measured> {
  const cpuBefore = server.cpuMs;
  const child = Bun.spawn(
    [
      benchmark,
      ...["-h", "127.0.0.1", "-p", String(server.port), "-c", String(CLIENTS)],
      ...["-n", String(load.requests), "-P", String(load.pipeline), "-r", String(KEYSPACE)],
      "--csv",
      ...load.args,
    ],
    { stdin: "ignore", stdout: "pipe", stderr: "pipe" },
  );
  const [text, errors, status] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  const row = parseCsv(text);
  if (status !== 0 || row === undefined) {
    throw new Error(`redis-benchmark against ${server.name} failed: ${errors || text}`);
  }
  return { ...row, cpuMicros: ((server.cpuMs - cpuBefore) * 1000) / load.requests };
}

/** The results of one load generator. */
export type Row = Omit<Measured, "cpuMicros">;

/** Returns the last row of numbers after the header with the column names. Earlier rows are incomplete. */
export function parseCsv(text: string): Row | undefined {
  const lines = text.split("\n").map((line) => [...line.matchAll(/"([^"]*)"/g)].map((m) => m[1]));
  const header = lines.findIndex((cells) => cells.includes("rps"));
  const names = lines[header];
  const cells = lines.slice(header + 1).findLast((each) => each.length > 1);
  if (names === undefined || cells === undefined) return undefined;
  const cell = (name: string): number => Number(cells[names.indexOf(name)]);
  const perSecond = cell("rps");
  if (!(perSecond > 0)) return undefined;
  return { perSecond, p50Ms: cell("p50_latency_ms"), p99Ms: cell("p99_latency_ms") };
}

const OK_BYTES = "+OK\r\n".length;

/** SET commands that are written together. */
export interface BatchOf {
  readonly size: number;
  /** Returns the commands with the numbers from `first` on. */
  readonly make: (first: number, size: number) => Buffer;
}

/** Keys of 16 bytes (`key:` and 12 digits, as in redis-benchmark) with values of 16 bytes. */
export const smallKeys: BatchOf = { size: 1_000, make: smallKeysFrom };

/** Sends `count` SET commands. The next batch is written while the server executes the current one. */
export async function fill(
  server: Target,
  count: number,
  batch: BatchOf = smallKeys,
): Promise<void> {
  const done = Promise.withResolvers<void>();
  let sent = 0;
  let answeredBytes = 0;
  let rest: Buffer = Buffer.alloc(0);
  const advance = (socket: Bun.Socket): void => {
    for (;;) {
      if (rest.length === 0) {
        const answered = answeredBytes / OK_BYTES;
        if (sent >= count || sent - answered >= 2 * batch.size) return;
        const size = Math.min(batch.size, count - sent);
        rest = batch.make(sent, size);
        sent += size;
      }
      const taken = socket.write(rest);
      rest = rest.subarray(Math.max(0, taken));
      if (rest.length > 0) return;
    }
  };
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: {
      open: advance,
      drain: advance,
      data(own, chunk) {
        if (chunk.includes(0x2d)) {
          done.reject(new Error(`${server.name} refused a key: ${chunk.toString().slice(0, 200)}`));
        }
        answeredBytes += chunk.length;
        if (answeredBytes >= count * OK_BYTES) done.resolve();
        else advance(own);
      },
      close: () => done.reject(new Error(`${server.name} closed the connection`)),
      error: (_, error) => done.reject(error),
    },
  });
  await done.promise;
  socket.end();
}

function smallKeysFrom(first: number, size: number): Buffer {
  let text = "";
  for (let index = first; index < first + size; index += 1) {
    const digits = String(index).padStart(12, "0");
    text += `*3\r\n$3\r\nSET\r\n$16\r\nkey:${digits}\r\n$16\r\nval:${digits}\r\n`;
  }
  return Buffer.from(text, "latin1");
}

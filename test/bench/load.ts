/** Load for a server: redis-benchmark for speed, and our own function to create many different keys. */
import type { BenchServer, Mode } from "./server.ts";
import type { BenchTest } from "./tests.ts";

/** What gets the load: a server, or a proxy with its server. */
export type Target = Pick<BenchServer, "name" | "port" | "cpuMs">;

export interface Load {
  readonly test: BenchTest;
  readonly mode: Mode;
  readonly pipeline: number;
  readonly requests: number;
  /** The least number of requests after which the other server has its turn; default: all. */
  readonly sliceRequests?: number;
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

/** Runs redis-benchmark once against the server, with the subscribers that the test needs. */
export async function runLoad(benchmark: string, server: Target, load: Load): Promise<Measured> {
  const count = load.test.subscribers ?? 0;
  const subscribers = await Promise.all(Array.from({ length: count }, () => subscriber(server)));
  try {
    return await runBenchmark(benchmark, server, load);
  } finally {
    for (const socket of subscribers) socket.end();
  }
}

/** Connects a subscriber that discards all messages. */
async function subscriber(server: Target): Promise<Bun.Socket> {
  const subscribed = Promise.withResolvers<void>();
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: {
      data: () => subscribed.resolve(),
      error: (_, error) => subscribed.reject(error),
    },
  });
  socket.write("SUBSCRIBE bench\r\n");
  await subscribed.promise;
  return socket;
}

async function runBenchmark(benchmark: string, server: Target, load: Load): Promise<Measured> {
  const generators = load.test.generators?.[load.pipeline] ?? 1;
  const clients = Math.round(CLIENTS / generators);
  const requests = Math.round(load.requests / generators);
  const cpuBefore = server.cpuMs;
  const generate = () => runGenerator(benchmark, server, load, { clients, requests });
  const rows = await Promise.all(Array.from({ length: generators }, generate));
  const cpuMs = server.cpuMs - cpuBefore;
  return {
    // The run ends when the slowest generator has finished.
    perSecond: Math.min(...rows.map(({ perSecond }) => perSecond)) * generators,
    cpuMicros: (cpuMs * 1000) / (requests * generators),
    p50Ms: Math.max(...rows.map(({ p50Ms }) => p50Ms)),
    p99Ms: Math.max(...rows.map(({ p99Ms }) => p99Ms)),
  };
}

async function runGenerator(
  benchmark: string,
  server: Target,
  load: Load,
  share: { readonly clients: number; readonly requests: number },
): Promise<Row> {
  const child = Bun.spawn(
    [
      benchmark,
      ...["-h", "127.0.0.1", "-p", String(server.port), "-c", String(share.clients)],
      ...["-n", String(share.requests), "-P", String(load.pipeline), "-r", String(KEYSPACE)],
      "--csv",
      ...load.test.load(load.mode),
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
  return row;
}

/** The results of one load generator. */
type Row = Omit<Measured, "cpuMicros">;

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

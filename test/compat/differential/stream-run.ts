/** Sends a byte stream to both servers and compares everything that they return until the connection closes. */
import { Prng } from "../../../src/base/prng.ts";
import type { TestServer } from "../../support/server.ts";
import { showText } from "./step.ts";
import { randomStream, type Stream } from "./stream.ts";
import { Wire } from "./wire.ts";

/**
 * Time in milliseconds without data after which a server counts as waiting for input. The longer one is used to verify
 * a mismatch.
 */
const QUIET_MS = 150;
const QUIET_LONG_MS = 2000;
/** Number of streams that are sent at the same time. */
const PARALLEL = 24;

interface Outcome {
  readonly bytes: Buffer;
  readonly closed: boolean;
}

/** Returns a description of the difference, or undefined. */
export async function compareStream(
  real: TestServer,
  atoll: TestServer,
  stream: Stream,
  quietMs: number,
): Promise<string | undefined> {
  const [one, other] = await Promise.all([
    play(real.port, stream, quietMs),
    play(atoll.port, stream, quietMs),
  ]);
  if (one.closed === other.closed && withoutId(one.bytes) === withoutId(other.bytes)) {
    return undefined;
  }
  const show = ({ bytes, closed }: Outcome): string =>
    `${showText(bytes.toString("latin1"), 400)}${closed ? ", closed" : ", still open"}`;
  return [
    `stream ${showText(stream.bytes, 800)}, cut at [${stream.cuts.join(", ")}]`,
    `redis-server: ${show(one)}`,
    `atoll:        ${show(other)}`,
  ].join("\n");
}

/** Removes the connection's ID from the reply to HELLO. */
function withoutId(bytes: Buffer): string {
  return bytes.toString("latin1").replace(/(\$2\r\nid\r\n):\d+/g, "$1");
}

async function play(port: number, stream: Stream, quietMs: number): Promise<Outcome> {
  const wire = await Wire.open(port);
  const bytes = Buffer.from(stream.bytes, "latin1");
  let from = 0;
  for (const cut of [...stream.cuts, bytes.length]) {
    wire.send(bytes.subarray(from, cut));
    from = cut;
    if (cut < bytes.length) await Bun.sleep(2);
  }
  const received = await wire.everything(quietMs);
  const { closed } = wire;
  wire.close();
  return { bytes: received, closed };
}

/**
 * Compares many streams at the same time. Returns a report for each that differs, after verifying it with a longer
 * timeout.
 */
export async function compareStreams(
  real: TestServer,
  atoll: TestServer,
  streams: readonly Stream[],
): Promise<string[]> {
  const reports: string[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < streams.length) {
      const stream = streams[next++] as Stream;
      // On a busy machine a server may only be slow, so a difference is verified with a longer timeout.
      if ((await compareStream(real, atoll, stream, QUIET_MS)) === undefined) continue;
      const report = await compareStream(real, atoll, stream, QUIET_LONG_MS);
      if (report !== undefined) reports.push(report);
    }
  };
  await Promise.all(Array.from({ length: PARALLEL }, worker));
  return reports;
}

/** Returns `count` random streams for a seed. Each has its own key, so that they can run at the same time. */
export function randomStreams(seed: number, count: number): Stream[] {
  const prng = new Prng(seed);
  // The names are long, so that damaging one does not change it to another's.
  return Array.from({ length: count }, () => randomStream(prng, prng.hex(16)));
}

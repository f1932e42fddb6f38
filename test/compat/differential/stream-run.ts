/** Sends a byte stream to both servers and compares everything that they return until the connection closes. */
import { Prng } from "../../../src/base/prng.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { settle } from "../../support/servers/barriers.ts";
import type { TestServer } from "../../support/servers/server.ts";
import { showText } from "./step.ts";
import { randomStream, type Stream } from "./stream.ts";
import { Wire } from "./wire.ts";

/** redis-server reads at least so much of a connection in each turn (PROTO_IOBUF_LEN). */
const READ_BYTES = 16 * 1024;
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
): Promise<string | undefined> {
  const [one, other] = await Promise.all([play(real.port, stream), play(atoll.port, stream)]);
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

/** Removes the connection's ID and the version from the reply to HELLO. */
function withoutId(bytes: Buffer): string {
  return bytes
    .toString("latin1")
    .replace(/(\$2\r\nid\r\n):\d+|(\$7\r\nversion\r\n)\$\d\r\n7\.\d\.\d+/g, "$1$2");
}

async function play(port: number, stream: Stream): Promise<Outcome> {
  const [wire, witness] = await Promise.all([Wire.open(port), RespClient.connect({ port })]);
  const bytes = Buffer.from(stream.bytes, "latin1");
  let from = 0;
  for (const cut of [...stream.cuts, bytes.length]) {
    wire.send(bytes.subarray(from, cut));
    for (; from < cut; from += READ_BYTES) await settle(witness);
    from = cut;
  }
  // Long replies take several turns.
  let received = wire.everything();
  for (let before = -1; received.length > before; received = wire.everything()) {
    before = received.length;
    await settle(witness);
  }
  const { closed } = wire;
  wire.close();
  witness.close();
  return { bytes: received, closed };
}

/** Compares many streams at the same time. Returns a report for each that differs. */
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
      const report = await compareStream(real, atoll, stream);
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

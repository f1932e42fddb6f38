/**
 * Host commands must process long arguments about as fast as memory is copied, because no other client is served
 * meanwhile. Processor time is compared with that of ECHO, which only copies its argument a few times.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { Argument, RespClient } from "../../support/resp-client.ts";
import { startServer, type TestServer } from "../../support/server.ts";
import { stopMeter } from "../../support/turns.ts";

const long = Buffer.alloc(2 << 20, "a");
const attempts = 2;

let server: TestServer;
let meter: RespClient;

beforeAll(async () => {
  server = await startServer({ args: ["--enable-debug-command", "yes", "--save", ""] });
  meter = await server.connect();
});
afterAll(() => server.stop());

/**
 * Returns the lowest of the longest turns, in milliseconds. Uses a new client each time, because some commands change
 * it.
 */
async function cost(argv: readonly Argument[]): Promise<number> {
  let least = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < attempts; attempt++) {
    const client = await server.connect();
    await meter.must("DEBUG", "TURN-LENGTH", "START");
    await client.call(...argv);
    least = Math.min(least, (await stopMeter(meter)).longest);
    client.close();
  }
  return least;
}

const commands: readonly (readonly Argument[])[] = [
  ["AUTH", long],
  ["CLIENT", "SETNAME", long],
  ["CLIENT", "SETINFO", "LIB-NAME", long],
  ["CLIENT", "KILL", long],
  ["CONFIG", "GET", long],
  ["CONFIG", "SET", long, "1"],
  ["COMMAND", "DOCS", long],
  ["HELLO", long],
  ["INFO", long],
  ["PUBLISH", long, "message"],
  ["PUBSUB", "CHANNELS", long],
  ["PUBSUB", "NUMSUB", long],
  ["SUBSCRIBE", long],
  ["PSUBSCRIBE", long],
  ["BLPOP", long, "0.01"],
  ["WAIT", long, "1"],
];

test("host commands need only a few copies of long arguments", async () => {
  const echo = await cost(["ECHO", long]);
  let total = 0;
  for (const argv of commands) total += await cost(argv);
  // Single commands vary with page faults, so the mean is compared. Texts built piece by piece would cost ten times as
  // much.
  expect(total / commands.length).toBeLessThan(6 * echo);
});

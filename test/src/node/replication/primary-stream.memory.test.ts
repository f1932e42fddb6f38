/** Tests the memory that a replica takes for the stream of its primary, and what happens when it has none. */
import { beforeAll, expect, test } from "bun:test";
import {
  type PrimarySocket,
  PrimaryStream,
} from "../../../../src/node/replication/primary-stream.ts";
import { encode, startEngines } from "../../../support/engine/harness.ts";
import { entry, loadBuilds } from "../../../support/engine/unit-module.ts";
import { pace } from "../../../support/run/time.ts";
import { bareNode } from "../../../support/servers/bare-node.ts";

const ignore = (): void => undefined;
const socket: PrimarySocket = {
  remoteAddress: "10.0.0.1:6379",
  localAddress: "10.0.0.2:50000",
  fileDescriptor: -1,
  unsentBytes: 0,
  write: ignore,
  send: ignore,
  pauseReading: ignore,
  resumeReading: ignore,
  close: ignore,
};

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("without memory it ends as damaged, because a partial resync would bring the same command again", async () => {
  for (const { build, engine } of await startEngines()) {
    const events: string[] = [];
    const stream = new PrimaryStream(bareNode(engine), {
      onApplied: ignore,
      onKilled: () => events.push("killed"),
      onBroken: () => events.push("broken"),
      onError: (text) => events.push(text),
      onIdle: ignore,
    });
    expect(stream.begin(socket)).toBe(true);
    entry(build, "limitMemory")(2048);
    const value = "v".repeat(3_000_000);
    for (let index = 0; events.length === 0; index++) {
      expect(index).toBeLessThan(60);
      stream.execute(encode(["SET", `k${index}`, value]), true);
      while (events.length === 0 && stream.hasWaitingInput) await pace(0);
    }
    expect(events).toEqual(["broken"]);
  }
});

test("input that had to wait is freed when it has run, and not left to the garbage collector", async () => {
  const [{ engine }] = await startEngines();
  const buffers = new Set<ArrayBuffer>();
  const stream = new PrimaryStream(bareNode(engine), {
    onApplied: (bytes) => buffers.add(bytes.buffer),
    onKilled: ignore,
    onBroken: ignore,
    onError: ignore,
    onIdle: ignore,
  });
  stream.begin(socket);
  const chunk = encode(["SET", "key", "v".repeat(20_000)]);
  while (!stream.hasWaitingInput) stream.execute(chunk);
  for (let count = 0; count < 10; count++) stream.execute(chunk);
  while (stream.hasWaitingInput) await pace(0);

  expect(chunk.buffer.detached).toBe(false);
  buffers.delete(chunk.buffer);
  expect([...buffers].filter((buffer) => buffer.detached).length).toBeGreaterThanOrEqual(10);
});

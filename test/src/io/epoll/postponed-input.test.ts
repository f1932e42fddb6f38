import { expect, test } from "bun:test";
import { encodeBatch } from "../../../../src/cluster/bus/batch.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { encodeShortPing, newShortFrame } from "../../../../src/cluster/bus/short-ping.ts";
import { PolledLoop } from "../../../../src/io/epoll/loop.ts";
import { BusLink } from "../../../../src/io/net/bus-link.ts";
import { TcpClusterBus } from "../../../../src/io/net/cluster-bus.ts";
import { plainMessage, runOf } from "../../../support/cluster/messages.ts";

const bytesMax = 1000;
const batchOf = (text: string) => encodeBatch(runOf("publish", ["a", text]), 0, new Uint8Array(0));

test.each([
  ["a vote", encodeMessage(plainMessage({ type: "failoverAuthAck" })), ["failoverAuthAck"]],
  ["a short ping", encodeShortPing({ type: "ping", offset: 0 }, newShortFrame()), ["ping"]],
  ["the limit", batchOf("x".repeat(bytesMax)), ["publish"]],
  ["a part of a frame", batchOf("").subarray(0, 10), []],
  ["a fault", new Uint8Array(20), ["closed"]],
])(
  "published messages wait until %s starts a turn, which handles all in order",
  (_, last, lastEvents) => {
    using stack = new DisposableStack();
    const loop = stack.adopt(PolledLoop.open()!, (it) => it.close());
    const bus = new TcpClusterBus(loop, undefined, loop);
    const link = new BusLink(-1);
    bus.onData(link, encodeMessage(plainMessage(runOf("publish", ["a", ""]))));
    const events = [];
    bus.events = {
      onMessages: (_linkId, [{ body }]) => events.push(body.type),
      onShortPing: () => events.push("ping"),
      onLinkClosed: () => events.push("closed"),
    };
    const read = (bytes: Uint8Array, canPostpone = true) => {
      loop.polled[0] = { canPostpone, onReady: () => bus.onData(link, bytes) };
      const outcome = loop.readAsleep(0, bytesMax);
      // The next read uses the same memory.
      bytes.fill(0);
      return outcome;
    };
    expect(read(batchOf(""), false)).toBe("unread");
    expect([read(batchOf("")), read(last)]).toEqual(["postponed", "urgent"]);
    expect(events).toEqual([]);

    loop.lazy = { wait: () => 0, catchUp: () => events.push("stream") };
    loop.yieldToRuntime();
    loop.run();
    expect(events).toEqual(["stream", "publish", ...lastEvents]);
  },
);

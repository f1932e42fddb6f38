import { expect, test } from "bun:test";
import type { PublishBody } from "../../../../src/cluster/bus/message.ts";
import { PublicationOrder } from "../../../../src/node/cluster/publication-order.ts";

/** The count stands for the message. */
const message = (count: number, bytes = 1): PublishBody => ({
  type: "publish",
  count,
  items: new Uint8Array(bytes),
});

function open() {
  const delivered: number[] = [];
  const timers: (() => void)[] = [];
  const warnings: string[] = [];
  const order = new PublicationOrder({
    warn: (text) => warnings.push(text),
    deliver: ({ count }) => delivered.push(count),
    after: (_, action) => timers.push(action),
  });
  return { order, delivered, timers, warnings };
}

test("messages that overtake those of the other route wait for them", () => {
  const { order, delivered, timers } = open();
  order.fromStream(message(2), 499);
  order.fromBus(message(1));
  order.onStreamChosen();
  order.onBusChosen(500);
  order.fromBus(message(4));
  // The timer of the first wait does not end the second.
  timers[0]();
  order.onSerial(499);
  order.fromStream(message(3), 500);
  order.onSerial(500);
  order.fromBus(message(5));
  expect(delivered).toEqual([1, 2, 3, 4, 5]);
});

test.each(["time", "size", "loss"])("the wait for a broken stream ends by %s", (cause) => {
  const { order, delivered, timers } = open();
  order.onStreamChosen();
  order.onBusChosen(500);
  order.fromBus(message(1, cause === "size" ? 5_000_000 : 1));
  if (cause === "time") timers[0]();
  if (cause === "loss") order.onStreamLost();
  order.fromBus(message(2));
  expect(delivered).toEqual([1, 2]);
});

test("a message that the bus has overtaken is dropped, and later ones are not", () => {
  const { order, delivered, timers, warnings } = open();
  order.onStreamChosen();
  order.onBusChosen(500);
  order.fromBus(message(2));
  timers[0]();
  order.fromStream(message(1), 500);
  order.onStreamChosen();
  order.fromStream(message(3), 501);
  // Another primary counts from the start.
  order.onStreamLost();
  order.onStreamChosen();
  order.fromStream(message(4), 1);
  expect(delivered).toEqual([2, 3, 4]);
  expect(warnings).toEqual([expect.stringContaining("may miss")]);
});

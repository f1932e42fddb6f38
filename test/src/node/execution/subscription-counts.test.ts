import { expect, spyOn, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import type { Engine } from "../../../../src/engine/engine.ts";
import { listenerCountsReply } from "../../../../src/node/execution/subscription-counts.ts";

test("counting the listeners of many names makes no view of each name", () => {
  const name = latin1("channel");
  const count = 100_000;
  const engine = {
    memory: { bytes: name },
    arguments: {
      count: count + 2,
      totalBytes: count * name.length,
      addressOf: () => 0,
      lengthOf: () => name.length,
    },
  } as unknown as Engine;
  const heard = { size: 1, listenerCount: (text: string) => (text === "channel" ? 120 : 0) };
  const views = spyOn(name, "subarray");
  const reply = latin1Text(listenerCountsReply(engine, heard));
  expect(views).toHaveBeenCalledTimes(0);
  const item = "$7\r\nchannel\r\n:120\r\n";
  expect(reply === `*${2 * count}\r\n${item.repeat(count)}`).toBe(true);
});

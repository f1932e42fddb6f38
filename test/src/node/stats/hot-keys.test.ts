/** HOTKEYS, as in Valkey 9.2. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { HotKeys } from "../../../../src/node/stats/hot-keys.ts";
import type { Reply } from "../../../support/clients/resp-client.ts";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared();

test("the last complete window is reported, with the hot keys among many cold ones", () => {
  let nowMs = 0;
  const hotKeys = new HotKeys(() => nowMs);
  hotKeys.configure({ keysMax: 16, sampledPercent: 10, windowMs: 2000 });
  const prng = new Prng(1);
  for (let sample = 0; sample < 10_000; sample++) {
    if (sample % 4 === 0) hotKeys.add(0, "first key");
    else if (sample % 8 === 1) hotKeys.add(3, "second");
    else hotKeys.add(0, `cold:${prng.below(5000)}`);
  }
  expect(hotKeys.hottest()).toEqual([]);
  nowMs = 3999;
  expect(hotKeys.hottest()).toHaveLength(16);
  expect(hotKeys.hottest().slice(0, 2)).toEqual([
    { database: 0, key: "first key", perSecond: 12_500 },
    { database: 3, key: "second", perSecond: 6250 },
  ]);
  hotKeys.forget(({ database }) => database === 0);
  expect(hotKeys.hottest()).toHaveLength(1);
  hotKeys.add(0, "long ago");
  nowMs = 6000;
  expect(hotKeys.hottest()).toEqual([]);
});

test.each(["FLUSHDB", "HOTKEYS RESET"])(
  "keys of commands and scripts count, until %s",
  async (line) => {
    await shared.call("CONFIG", "SET", "hotkeys-top-k", 4, "hotkeys-sampling-percentage", 100);
    await shared.call("SELECT", 2);
    let hottest: Reply[][] = [];
    await until(async () => {
      await shared.call("MGET", "hot", "hot", "hot");
      await shared.call("EVAL", "redis.call('incr', 'warm')", 0);
      hottest = (await shared.call("HOTKEYS", "GET")) as Reply[][];
      return hottest.length === 2;
    }, 30_000);
    expect(hottest).toEqual(
      ["hot", "warm"].map((key) => ["key", key, "db", 2, "qps", expect.any(Number)]),
    );
    expect((await shared.info("hotkeys")).get("hotkeys_last_window_duration_ms")).toBe("1000");
    await shared.call(...line.split(" "));
    expect(await shared.call("HOTKEYS", "GET")).toEqual([]);
  },
);

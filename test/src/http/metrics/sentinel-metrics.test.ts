/** `exporter-names.slow.test.ts` compares the rest with redis_exporter. */
import { afterEach, expect, test } from "bun:test";
import { freePort } from "../../../support/run/ports.ts";
import { HttpNode, parseMetrics } from "../support.ts";

afterEach(() => HttpNode.stopAll());

test("a group's settings are metrics, behind the password, and its name stays text", async () => {
  const port = freePort();
  const sentinel = await HttpNode.startSentinel(`requirepass pw
    sentinel monitor 'a"b' 127.0.0.1 ${port} 2
    sentinel config-epoch 'a"b' 7
    sentinel parallel-syncs 'a"b' 3\n`);
  expect(await sentinel.get("/metrics")).toStartWith("401 ");
  const page = await sentinel.get("/metrics", `Basic ${btoa("default:pw")}`);
  const labels = `{master_address="127.0.0.1:${port}",master_name="a\\"b"}`;
  expect(parseMetrics(page.replace(/^200 /, ""))).toMatchObject({
    redis_sentinel_masters: 1,
    [`redis_sentinel_master_config_epoch${labels}`]: 7,
    [`redis_sentinel_master_setting_ckquorum${labels}`]: 2,
    [`redis_sentinel_master_setting_parallel_syncs${labels}`]: 3,
    [`redis_sentinel_master_setting_down_after_milliseconds${labels}`]: 30_000,
    [`redis_sentinel_master_setting_failover_timeout${labels}`]: 180_000,
  });
});

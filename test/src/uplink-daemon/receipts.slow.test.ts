/** A centre that loses a key long after the site has deleted it must not show that site as ok. */
import { afterEach, expect, test } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { receiptKeyOf } from "../../../src/uplink/names.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { TestCluster, useExecutable } from "../../support/cluster/cluster.ts";
import { until } from "../../support/servers/server.ts";
import { untilSite } from "../../support/tools/site-records.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import { End, endAll, ends, startUplink } from "./tool-rig.ts";

useExecutable();
afterEach(endAll);

const record = statusKeyOf(PREFIX);
const shardOf = (key) => (keyHashSlot(key) < 8192 ? 0 : 1);

test("a shard that falls back causes a warning, also across a restart of the uplink", async () => {
  const site = await new End().start();
  const cluster = await TestCluster.start({ kinds: Array(2).fill("atoll") });
  ends.push(() => cluster.stop());
  await cluster.form(2);
  const { port } = cluster.member(0);
  const other = cluster.member(1 - shardOf(record));
  const field = (name) => cluster.callCluster("HGET", record, name);
  const keys = [..."abcdefgh"].map((name) => `r:${name}`);
  const key = keys.find((name) => shardOf(PREFIX + name) !== shardOf(record));
  const kept = keys.find((name) => shardOf(PREFIX + name) === shardOf(record));
  const start = () => startUplink(site, `redis://127.0.0.1:${port}`);
  async function dismissWarning() {
    await untilSite(port, { status: "warning", reason: "keys-changed" });
    await until(() => other.must("DBSIZE"));
    await cluster.callCluster("HDEL", record, "gap_at");
    await untilSite(port, { status: "ok" });
  }

  for (const name of [key, kept]) await site.call("XADD", name, "*", "v", 1);
  const first = start();
  await first.untilReported({ state: "current", keys: 2, waiting: 0 });
  await untilSite(port, { status: "ok" });
  const census = await field("census");
  const receipt = await field("receipt");
  // Receipts are renewed even at a full shard.
  await other.must("CONFIG", "SET", "maxmemory", 1);
  await site.call("DEL", key);
  await until(
    async () => (await field("receipt")) !== receipt && (await field("census")) !== census,
  );
  await untilSite(port, { status: "ok" });
  await first.kill();

  await other.must("CONFIG", "SET", "maxmemory", 0);
  await other.must("FLUSHALL");
  const second = start();
  await dismissWarning();

  // An older receipt is what a restored backup has.
  await other.must("HSET", receiptKeyOf(PREFIX, Number(receipt.split(" ")[1])), "receipt", 1);
  await dismissWarning();
  await cluster.callCluster("HDEL", record, "receipt");
  await dismissWarning();

  // Only the receipts tell a new uplink that this site, which has no keys now, has ever sent any.
  await site.call("DEL", kept);
  await until(async () => (await field("census")) === "0");
  await second.kill();
  const writer = await field("writer");
  start();
  await until(async () => (await field("writer")) !== writer);
  expect(await field("gap_at")).toBeNull();
  await cluster.member(shardOf(record)).must("FLUSHALL");
  await until(() => field("gap_at"));
});

test("a receipt has no name in a slot that the prefix rules out, or that does not exist", () => {
  expect(keyHashSlot(receiptKeyOf(PREFIX, 7))).toBe(7);
  expect(receiptKeyOf("{plant7}:", 7)).toBeUndefined();
  for (const slot of [-1, 0.5, 16_384, Number.NaN])
    expect(receiptKeyOf(PREFIX, slot)).toBeUndefined();
});

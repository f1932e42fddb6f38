/** The tool reports what goes wrong. */
import { afterEach, expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { policyScript } from "../../../src/uplink/centre.ts";
import { stateKeyOf } from "../../../src/uplink/names.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import { PREFIX, samplesOf, type TestUplink } from "../../support/tools/uplink.ts";
import { End, endAll, lineTo, startPair, startUplink, untilLength } from "./tool-rig.ts";

await useExecutable();
afterEach(endAll);

const untilSays = (uplink: TestUplink, pattern: RegExp) =>
  until(
    () => pattern.test(`${uplink.status?.state}: ${uplink.status?.reason}`),
    undefined,
    () => `${pattern} in ${JSON.stringify(uplink.status)}\n${uplink.log}`,
  );

test("two servers that forward to each other do not copy their own data again", async () => {
  const { site: one, centre: other } = await startPair();
  await one.call("TS.ADD", "x:hourly", 1, 1);
  // This key only looks like a copy.
  await one.call("TS.ADD", "old:a:x:hourly", 1, 1);
  const uplink = startUplink(one, other.url, "--keys", "*:hourly", "--prefix", "a:");
  startUplink(other, one.url, "--keys", "*:hourly", "--prefix", "b:");
  await untilSays(uplink, /^current: b:a:\S*x:hourly, and 1 more: it is a copy of this site's own/);
  expect((await other.call("KEYS", "*:hourly")).sort()).toEqual(["a:old:a:x:hourly", "a:x:hourly"]);
});

test.each(["the same prefix", "a cloned disk"])(
  "of two sites with %s, both fail, and the second holds its data back",
  async (kind) => {
    const { site, centre } = await startPair();
    const valueAt = async (time) => (await samplesOf(centre.call, `${PREFIX}r:t`)).get(time);
    await site.call("TS.ADD", "r:t", 1, 1);
    const first = startUplink(site, centre.url, "--interval", "100ms");
    await until(async () => (await valueAt(1)) === "1");
    await site.call("SAVE");
    const twin = new End();
    if (kind === "a cloned disk")
      copyFileSync(join(site.directory, "dump.rdb"), join(twin.directory, "dump.rdb"));
    await (await twin.start()).call("TS.ADD", "r:t", 2, 2);
    const second = startUplink(twin, centre.url, "--interval", "100ms");
    await untilSays(first, /^failing: r:t: .*another site writes/);
    await site.call("TS.ADD", "r:t", 3, 1);
    await until(async () => (await valueAt(3)) === "1");
    await twin.call("TS.ADD", "r:t", 3, 2);
    await untilSays(second, /^failing: r:t: .*holds its data back/);
    await second.untilReported({ waiting: 1 });
    expect(await valueAt(3)).toBe("1");
    // The first was a box that has been replaced.
    await Promise.all([first.kill(), second.kill()]);
    if (kind === "a cloned disk") {
      const line = lineTo(centre.port);
      line.replyDelayMs = 20;
      const heir = startUplink(twin, line.url, "--interval", "10ms");
      await until(
        async () => (await valueAt(3)) === "2",
        undefined,
        () => heir.log,
      );
    }
  },
);

test("two uplinks of one site do not take each other for rivals", async () => {
  const { site, centre } = await startPair();
  const uplinks = [startUplink(site, centre.url), startUplink(site, centre.url)];
  for (const uplink of uplinks) await uplink.untilReported({ state: "current" });
  for (let length = 1; length <= 20; length++) {
    await site.call("XADD", "r:1", "*", "v", length);
    await untilLength(centre, "r:1", length, uplinks[0]);
  }
  for (const uplink of uplinks) await uplink.untilReported({ state: "current", waiting: 0 });
  expect(uplinks.map(({ log }) => log).join()).not.toContain("another site");
});

test("a centre that evicts is reported beforehand, when it takes an idle key, and when it keeps taking the hash", async () => {
  const { site, centre } = await startPair();
  await centre.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await site.call("XADD", "r:1", "*", "v", 1);
  const uplink = startUplink(site, centre.url, "--interval", "200ms");
  await untilSays(uplink, /^current: the centre has maxmemory-policy allkeys-lru/);
  await untilLength(centre, "r:1", 1, uplink);
  await centre.call("DEL", `${PREFIX}r:1`);
  await untilSays(uplink, /^failing: r:1: at the centre: the key was evicted/);
  expect(uplink.status.lost).toBe(1);
  await centre.call("FLUSHALL");
  await untilLength(centre, "r:1", 1, uplink);
  await centre.call("FLUSHALL");
  await untilSays(uplink, /^failing: r:1: at the centre: the key keeps vanishing/);
});

test("a centre that evicts is reported despite a failed query, and only until its policy changes", async () => {
  const { site, centre } = await startPair();
  await centre.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await site.call("XADD", "r:1", "*", "v", 1);
  const line = lineTo(centre.port);
  line.cutOnceAt = policyScript;
  const uplink = startUplink(site, line.url);
  await untilSays(uplink, /^current: the centre has maxmemory-policy allkeys-lru/);
  expect(line.cutOnceAt).toBeUndefined();
  await centre.call("CONFIG", "SET", "maxmemory-policy", "noeviction");
  await untilSays(uplink, /^current: $/);
});

test("it warns of entries that get other IDs, and logs labels that it changes", async () => {
  const { site, centre } = await startPair();
  await centre.call("XADD", `${PREFIX}r:1`, "9000000000000-0", "v", 0);
  await site.call("XADD", "r:1", "*", "v", 1);
  await site.call("TS.ADD", "r:2", 1, 1, "LABELS", "uplink", "lte");
  const uplink = startUplink(site, centre.url);
  await untilSays(uplink, /^current: r:1: its entries get other IDs .* 9000000000000/);
  await until(() => /Warning: r:2: .*label names.*: uplink_\./.test(uplink.log));
});

test("a pattern that matches nothing is a warning, and a list of patterns in one --keys a failure", async () => {
  const { site, centre } = await startPair();
  const uplink = startUplink(site, centre.url);
  await untilSays(uplink, /^current: no stream or time series matches 'r:\*'$/);
  await site.call("XADD", "r:1", "*", "v", 1);
  await uplink.untilReported({ state: "current", reason: "", warnings: 0 });
  await untilSays(
    startUplink(site, centre.url, "--keys", "r:* alarms"),
    /^failing: .*'r:\* alarms'; for several patterns, give --keys once for each/,
  );
});

test("with a long interval, it counts what waits, and does not send it early", async () => {
  const { site, centre } = await startPair();
  await site.call("XADD", "r:1", "*", "v", 1);
  const uplink = startUplink(site, centre.url, "--interval", "1h", "--timeout", "60s");
  await untilLength(centre, "r:1", 1, uplink);
  await site.client.pipeline(Array(495).fill(["XADD", "r:1", "*", "v", 2]));
  await uplink.untilReported({ waiting: 495, sent: 1 });
});

testWithLater(["valkey9"], "it says that Valkey has no time series", async () => {
  const { site, centre } = await startPair({}, { real: "valkey9" });
  await site.call("TS.ADD", "r:1", 1, 1);
  await untilSays(startUplink(site, centre.url), /^failing: r:1: .*need Redis 8 or Atoll/);
});

test("a relay forwards the keys of a site whose prefix ends with its own", async () => {
  const { site: relay, centre } = await startPair();
  for (const key of ["r:1", `sub${PREFIX}r:1`]) await relay.call("XADD", key, "*", "v", 1);
  await relay.call("HSET", stateKeyOf(`sub${PREFIX}`, "r:1"), "head", "");
  await untilLength(centre, `sub${PREFIX}r:1`, 1, startUplink(relay, centre.url, "--keys", "*"));
});

test("two sites with one prefix are noticed when they never run at the same time", async () => {
  const { site, centre } = await startPair();
  const twin = await new End().start();
  // The status record would reveal the twin too, but only if the first uplink had lived long enough to claim it.
  await centre.call("HSET", statusKeyOf(PREFIX), "owner", "any");
  for (const [end, report] of [
    [site, /^current: $/],
    [twin, /^current: $/],
    [site, /^current: r:1: the centre has data from another copy/],
    [twin, /^failing: r:1: .*holds its data back/],
  ]) {
    await end.call("XADD", "r:1", "*", "v", 1);
    const uplink = startUplink(end, centre.url);
    await untilSays(uplink, report);
    if (uplink.status.state === "current") await uplink.untilReported({ waiting: 0 });
    await uplink.kill();
  }
  expect(await centre.call("XLEN", `${PREFIX}r:1`)).toBe(3);
});

test("a key that vanishes from a centre which refuses INFO is only a warning", async () => {
  const { site, centre } = await startPair();
  await centre.call("ACL", "SETUSER", "default", "-info");
  await site.call("XADD", "r:1", "*", "v", 1);
  const uplink = startUplink(site, centre.url);
  await untilLength(centre, "r:1", 1, uplink);
  await centre.call("DEL", `${PREFIX}r:1`);
  await untilSays(uplink, /^current: r:1: the key was evicted or deleted/);
  expect(uplink.status.lost).toBe(0);
});

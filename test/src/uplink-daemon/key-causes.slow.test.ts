/**
 * Follows each of the uplink's remedies that names a command or a setting. Those for connections are tested with the
 * servers.
 */
import { expect, test } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { splitArguments } from "../../../src/config/quoting.ts";
import { stateKeyOf } from "../../../src/uplink/names.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { advised } from "../../support/health/remedies.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import {
  centre,
  grant,
  idsAt,
  runJob,
  runUplink,
  site,
  typeAt,
  untilCause,
  untilWell,
  uplink,
  usePair,
  withValue,
} from "./advice-rig.ts";
import { End, lineTo, startUplink } from "./tool-rig.ts";

await useExecutable();
usePair();

/** This name needs quotes, both at a prompt and in a shell. */
const key = `r:ORACLE's "é" $x`;
const copy = PREFIX + key;
const full = (ids) => ids.map((id) => `${id}-0`);

async function add(...ids) {
  for (const id of ids) await site.call("XADD", key, id, "v", id);
}

async function untilIds(ids, end = centre, name = copy) {
  const holds = async () => Bun.deepEquals(await idsAt(end, name), full(ids));
  await until(holds, undefined, () => `the entries ${ids}\n${uplink.log}`);
}

async function idsSetAside() {
  const [spare] = await centre.call("KEYS", "*:old-*");
  return idsAt(centre, spare);
}

async function loseKey(policy) {
  await add(1, 2);
  await runUplink();
  await untilIds([1, 2]);
  await centre.call("CONFIG", "SET", "maxmemory-policy", policy);
  await centre.call("DEL", copy);
}

test.each([true, false])("an evicted key is sent again (it exists again: %p)", async (exists) => {
  await loseKey("allkeys-lru");
  if (exists) {
    await add(3);
    await untilIds([3]);
  }
  const [setting, ...commands] = advised("resend-evicted", await untilCause("key-evicted"));
  await typeAt(centre, [`CONFIG SET ${setting}`, ...commands]);
  await untilIds(exists ? [1, 2, 3] : [1, 2]);
  await untilWell();
  if (exists) expect(await idsSetAside()).toEqual(["3-0"]);
  const slots = commands
    .flatMap((line) => splitArguments(line).slice(1))
    .map((name) => keyHashSlot(name));
  expect(new Set(slots).size).toBe(1);
});

test("the loss of an evicted key can be accepted", async () => {
  await loseKey("allkeys-lru");
  await add(3);
  await typeAt(centre, advised("accept-centre-loss", await untilCause("key-evicted")));
  await untilWell();
  await untilIds([3]);
});

test("a key that has vanished from a centre which refuses INFO is sent again", async () => {
  await grant(centre, ["-info"]);
  await loseKey("noeviction");
  await typeAt(centre, advised("resend-evicted", await untilCause("key-vanished")).slice(1));
  await untilIds([1, 2]);
  await untilWell();
});

test("the warning about evictions ends with the advised policy", async () => {
  await centre.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await add(1);
  await runUplink();
  const [setting] = advised("stop-centre-evictions", await untilCause("centre-evicts"));
  await typeAt(centre, [`CONFIG SET ${setting}`]);
  await runUplink();
  await untilWell();
});

test("renumbered entries get their own IDs, and the centre keeps what it had", async () => {
  await centre.call("XADD", copy, 900, "v", 0);
  await add(1);
  await runUplink();
  await typeAt(centre, advised("resend-renumbered", await untilCause("renumbered")));
  await untilIds([1]);
  await untilWell();
  expect(await idsSetAside()).toEqual(["900-0", "900-1"]);
});

test("an entry with too many fields is skipped or deleted, and no other", async () => {
  for (const id of [1, 3]) {
    await site.call("XADD", key, id, ...Array(8000).fill("x"));
    await add(id + 1);
    if (id === 1) await runUplink();
    const text = await untilCause("entry-too-large");
    if (id === 1) await runJob(advised("skip-entry", text));
    else await typeAt(site, advised("delete-entry", text));
    await untilWell();
  }
  await untilIds([2, 4]);
  await untilIds([1, 2, 4], site, key);
});

test.each([
  ["skipped", [1, 3], (text) => runJob(advised("skip-entry", text))],
  ["deleted", [1, 3], (text) => typeAt(site, advised("delete-entry", text))],
  [
    "given room",
    [1, 2, 3],
    async (text) => {
      await centre.call("CONFIG", "SET", ...advised("enlarge-centre", text), "100mb");
      await runUplink();
    },
  ],
])("an entry for which the centre has no room is %s", async (_, ids, follow) => {
  const [, used] = /used_memory:(\d+)/.exec(await centre.call("INFO", "memory"));
  await centre.call("CONFIG", "SET", "maxmemory", Number(used) + 4e5);
  await add(1);
  await site.call("XADD", key, 2, "v", "x".repeat(1e6));
  await add(3);
  await runUplink();
  await follow(await untilCause("entry-without-room"));
  await untilWell();
  await untilIds(ids);
});

test("a site with the prefix of another sends its data under its own", async () => {
  await add(1);
  await runUplink();
  await untilWell();
  const twin = await new End().start();
  await twin.call("XADD", key, 2, "v", 2);
  await runUplink([], twin);
  await untilIds([1, 2]);
  await add(3);
  await runUplink();
  await runUplink([withValue(advised("own-prefix", await untilCause("shared-prefix")), "own:")]);
  await untilWell();
  await untilIds([1, 3], centre, `own:${key}`);
});

test("a list of patterns is split, and a pattern that causes a loop is narrowed", async () => {
  await add(1);
  for (const name of [`b:${copy}`, "b:own", "alarms"]) await site.call("XADD", name, 1, "v", 1);
  await site.call("HSET", stateKeyOf("b:", copy), "head", "");
  await runUplink(["--keys", "b:* alarms"]);
  const [option] = advised("split-patterns", await untilCause("no-match"));
  await runUplink([option, "b:*", option, "alarms"]);
  await untilIds([1], centre, `${PREFIX}alarms`);
  await runUplink([
    withValue(advised("narrow-patterns", await untilCause("forwarding-loop")), "b:own"),
  ]);
  await untilWell();
});

test("a corrected length stops the deletion of history", async () => {
  await add(1, 2, 3, 4, 5);
  await runUplink();
  await untilWell();
  await runUplink(["--centre-maxlen=1"]);
  await add(6);
  await runUplink([withValue(advised("correct-maxlen", await untilCause("shrinking")), "100")]);
  await add(7);
  await untilWell();
  await untilIds([3, 4, 5, 6, 7]);
});

test("a retention applies with the advised rights, and a corrected one stops the deletion", async () => {
  const addSample = (hour) => site.call("TS.ADD", key, hour * 3_600_000, 1);
  for (let hour = 1; hour <= 10; hour++) await addSample(hour);
  await centre.call("TS.CREATE", copy);
  await grant(centre, ["-@timeseries +ts.add"]);
  await runUplink(["--centre-retention=1h"]);
  await grant(centre, advised("grant-retention", await untilCause("retention-denied")));
  await addSample(11);
  await runUplink([withValue(advised("correct-retention", await untilCause("shrinking")), "1d")]);
  const kept = await centre.call("TS.RANGE", copy, "-", "+");
  await addSample(12);
  await untilWell();
  expect(await centre.call("TS.RANGE", copy, "-", "+")).toEqual(expect.arrayContaining(kept));
});

test("a retention applies once the clock may be read and the samples from the future are deleted", async () => {
  for (const time of [1, 9e12]) await site.call("TS.ADD", key, time, 1);
  await grant(centre, ["-@timeseries +ts.add +ts.del -time -info"]);
  await runUplink(["--centre-retention=1h"]);
  await grant(centre, advised("grant-clock", await untilCause("retention-lacks-clock")));
  await site.call("TS.ADD", key, 2, 1);
  const [deletion] = advised("delete-future-samples", await untilCause("retention-ahead"));
  await typeAt(centre, [deletion.replace("FROM", `${9e12}`)]);
  await site.call("TS.ADD", key, 3, 1);
  await untilWell();
  expect(await centre.call("TS.RANGE", copy, "-", "+")).toHaveLength(3);
  expect(await centre.call("TS.INFO", copy)).toContain(3_600_000);
});

test("a stream returns to its limit when pending entries, or their group, are given up", async () => {
  const ofWorkers = (lines) => lines.map((line) => line.replace(" GROUP", " workers"));
  await centre.call("XGROUP", "CREATE", copy, "workers", 0, "MKSTREAM");
  await add(1, 2, 3);
  await runUplink(["--centre-maxlen=2"]);
  const [list, acknowledge] = ofWorkers(advised("give-up-pending", await untilCause("unread")));
  await centre.call("XREADGROUP", "GROUP", "workers", "dead", "STREAMS", copy, ">");
  for (const [id] of await typeAt(centre, [list]))
    await typeAt(centre, [acknowledge.replace(/ID$/, id)]);
  await add(4);
  await untilWell();
  await add(5, 6);
  await typeAt(centre, ofWorkers(advised("delete-centre-group", await untilCause("unread"))));
  await add(7);
  await untilWell();
  await untilIds([6, 7]);
});

test("the advice about an outbox empties the queue, but not a stream of readings beside it", async () => {
  await add(1, 2);
  await site.call("XADD", "r:jobs", 1, "v", 1);
  await site.call("XGROUP", "CREATE", "r:jobs", "workers", "$");
  await grant(site, ["-xtrim"]);
  await runUplink(["--outbox"]);
  await grant(site, advised("grant-xtrim", await untilCause("outbox-denied")));
  await untilIds([], site, "r:jobs");
  const advice = advised("choose-outbox-keys", await untilCause("outbox-lacks-groups"));
  await runUplink([withValue(advice, "jobs")]);
  await untilCause("outbox-no-match");
  await site.call("XGROUP", "DESTROY", "r:jobs", "workers");
  await site.call("XADD", "r:jobs", 2, "v", 1);
  await runUplink(["--outbox", withValue(advice, "r:j*"), "--outbox-groups=0"]);
  await untilIds([], site, "r:jobs");
  await untilWell();
  await untilIds([1, 2], site, key);
  expect(await site.call("XINFO", "GROUPS", key)).toEqual([]);
});

test("the outbox for a centre's former address is removed while the uplink runs", async () => {
  const outbox = ["--outbox", "--outbox-groups=0"];
  await add(1);
  const former = startUplink(site, lineTo(centre.port).url, ...outbox, "--timeout=20s");
  await untilIds([], site, key);
  await former.kill();
  await add(2);
  await runUplink(outbox);
  const text = await untilCause("outbox-other-centre");
  await untilIds([2], site, key);
  await runJob(advised("remove-former-centre", text));
  await untilIds([], site, key);
  await untilWell();
  await untilIds([1, 2]);
});

test.each([
  ["its job", (text) => runJob(advised("remove-former-uplink", text))],
  ["a command", (text) => typeAt(site, advised("delete-former-outbox", text))],
])("the outbox of a former prefix is removed with %s", async (_, follow) => {
  await add(1, 2);
  await site.call("XGROUP", "CREATE", key, "atoll-outbox:{former}:", 0);
  await site.call("XGROUP", "CREATE", key, "workers", 1);
  await runUplink(["--outbox"]);
  await follow(await untilCause("outbox-held"));
  await untilWell();
  await untilIds([2], site, key);
  await untilIds([1, 2]);
});

testWithLater(["valkey9"], "the advised rights hide the uplink's group on Valkey", async () => {
  const valkey = await new End({ real: "valkey9" }).start();
  await valkey.call("XADD", key, 1, "v", 1);
  await grant(valkey, ["resetkeys ~r:* -@hash -touch"]);
  await runUplink([], valkey);
  await untilIds([1]);
  await grant(valkey, advised("grant-checkpoints", await untilCause("visible-group")));
  await runUplink([], valkey);
  await untilWell();
  expect(await valkey.call("XINFO", "GROUPS", key)).toEqual([]);
  await untilIds([1]);
});

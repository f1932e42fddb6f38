/** What the centre's list says after restarts of the uplink, and when two sites have one prefix. */
import { expect, test } from "bun:test";
import { hardwareId } from "../../../src/io/process/hardware-id.ts";
import { lossesKeyOf } from "../../../src/uplink/names.ts";
import { lossFieldsMax, statusKeyOf } from "../../../src/uplink/status.ts";
import { advised } from "../../support/health/remedies.ts";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { listAt, recordCommand, untilSite } from "../../support/tools/site-records.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import {
  centre,
  grant,
  runJob,
  runUplink,
  site,
  typeAt,
  untilCause,
  uplink,
  usePair,
} from "./advice-rig.ts";
import { End, lineTo, startUplink, untilLength } from "./tool-rig.ts";

usePair();

const record = statusKeyOf(PREFIX);
const field = (name) => centre.call("HGET", record, name);
const isStored = () => site.call("EXISTS", lossesKeyOf(PREFIX));
const untilRow = (wanted) => untilSite(centre.port, wanted);
const add = (end, key, count = 1) =>
  end.call(
    "EVAL",
    "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'v', n) end",
    1,
    key,
    count,
  );

/** Waits for the warning about keys that may have disappeared unseen, and dismisses it as the manual says. */
async function dismissChangedKeys() {
  await untilRow({ status: "warning", reason: "keys-changed" });
  await centre.call("HDEL", record, "gap_at");
  await untilRow({ status: "ok" });
}

async function remove() {
  await uplink?.kill();
  await until(async () => !(await site.call("CLIENT", "LIST")).includes(PREFIX));
  await runJob(["atoll uplink remove"]);
}

test("a backlog keeps its age across a restart, and one of unknown age is not ok", async () => {
  await add(site, "r:a");
  await runUplink(["--timeout", "1m"]);
  await untilRow({ status: "ok" });
  await uplink.kill();
  await until(async () => !(await centre.call("CLIENT", "LIST")).includes("name=atoll-uplink"));
  await add(site, "r:a", 19_000);
  await centre.call("HINCRBY", record, "caught_at", -3 * 86_400_000);
  await runUplink(["--rate", "20kb", "--timeout", "1m"]);
  await untilRow({ status: "behind", text: "3 d behind" });
  await until(() => uplink.status?.lag_seconds >= 3 * 86_400);
  await uplink.kill();
  await add(site, "r:a", 19_000);
  await centre.call("HDEL", record, "caught_at");
  await runUplink(["--rate", "20kb", "--timeout", "1m"]);
  await untilRow({ status: "warning", reason: "lag-unknown" });
});

test("losses reach the centre once, although their key and their process are gone", async () => {
  const line = lineTo(centre.port);
  line.isDown = true;
  await add(site, "r:gone", 7);
  const keys = Array.from({ length: 70 }, (_, at) => `r:${at}`);
  for (const key of keys) await add(site, key);
  let running = startUplink(site, line.url, "--interval", "200ms");
  await running.untilReported({ waiting: 77 });
  await site.call("DEL", "r:gone");
  await until(isStored);
  await running.kill();
  for (const key of keys) await site.call("XTRIM", key, "MAXLEN", 0);
  line.isDown = false;
  running = startUplink(site, line.url, "--interval", "200ms");
  await untilRow({ status: "losing", lost: 77 });
  await until(async () => !(await isStored()));
  await centre.call("DEL", record);
  await until(async () => (await field("loss_sum")) === "77" && !(await isStored()));
  await running.kill();
  const writer = await field("writer");
  await centre.call("HINCRBY", record, "lost_at", -86_400_000);
  await centre.call("HINCRBY", record, "gap_at", -86_400_000);
  startUplink(site, line.url, "--interval", "200ms");
  await until(async () => (await field("writer")) !== writer);
  await untilRow({ status: "ok", lost: 77 });
});

test("a key that was created and trimmed between two uplinks gives a warning, but old history does not", async () => {
  const addAndTrim = async (key) => {
    await add(site, key, 5);
    await site.call("XTRIM", key, "MAXLEN", 2);
  };
  await addAndTrim("r:old");
  await runUplink();
  await untilRow({ status: "ok" });
  await uplink.kill();
  await addAndTrim("r:new");
  await runUplink();
  await dismissChangedKeys();

  // The uplink that finds the next key ends before it has reached the centre.
  await uplink.kill();
  await addAndTrim("r:newer");
  const line = lineTo(centre.port);
  line.isDown = true;
  const offline = startUplink(site, line.url, "--interval", "200ms");
  await offline.untilReported({ waiting: 2 });
  await offline.kill();
  await runUplink();
  await dismissChangedKeys();
});

test("a restart soon after the outbox has got a new stream gives no warning", async () => {
  const args = ["--outbox", "--timeout=10m"];
  await site.call("XGROUP", "CREATE", "r:old", "workers", "$", "MKSTREAM");
  await add(site, "r:old");
  await runUplink(args);
  await untilRow({ status: "ok" });
  await site.call("XGROUP", "CREATE", "r:a", "workers", "$", "MKSTREAM");
  await add(site, "r:a", 5);
  await site.call("XREADGROUP", "GROUP", "workers", "w", "NOACK", "STREAMS", "r:a", ">");
  await untilLength(centre, "r:a", 5, uplink);
  await until(async () => {
    await site.call("XTRIM", "r:a", "MAXLEN", 0, "ACKED");
    return (await site.call("XLEN", "r:a")) === 0;
  });
  await elapse(1500);
  const writer = await field("writer");
  await runUplink(args);
  await until(async () => (await field("writer")) !== writer);
  expect(await field("gap_at")).toBeNull();
});

test("a second site neither revives nor removes a dead one, until it is accepted", async () => {
  const real = await new End().start();
  await add(real, "r:real");
  await add(site, "r:mistaken");
  await runUplink([], real);
  await untilRow({ status: "ok" });
  await runUplink();
  await untilCause("record-foreign");
  await until(() => field("rival"));
  await centre.call("HINCRBY", record, "heard_at", -3_600_000);
  await untilRow({ conditions: ["silent", "failing"], reason: "shared-prefix" });
  await remove();
  expect((await listAt(centre.port)).sites).toMatchObject([{ conditions: ["silent"] }]);

  await site.call("RENAME", "r:mistaken", "r:new");
  await runUplink();
  await typeAt(centre, advised("accept-site", await untilCause("record-foreign")));
  await dismissChangedKeys();

  // Now the mistaken site owns the record, and has to hand it over.
  await runUplink([], real);
  await until(() => field("rival"));
  await centre.call("HSET", record, "loss:a", 1);
  await remove();
  expect(await field("loss:a")).toBeNull();
  await untilRow({ status: "no-record" });
  await runUplink([], real);
  await dismissChangedKeys();
});

test("a site that has lost all quoted keys keeps its record if its hardware is known", async () => {
  await add(site, "r:monday");
  await runUplink();
  await until(async () => (await field("owner"))?.includes("/"));
  await untilRow({ status: "ok" });
  await uplink.kill();
  await site.call("DEL", "r:monday");
  await add(site, "r:tuesday");
  const writer = await field("writer");
  await runUplink();
  if (hardwareId() === undefined)
    await typeAt(centre, advised("accept-site", await untilCause("record-foreign")));
  await until(async () => (await field("writer")) !== writer);
  await dismissChangedKeys();
});

test("keys that come and go while the uplink runs cause no warning, also after a restart", async () => {
  await add(site, "r:kept");
  await runUplink();
  await untilRow({ status: "ok" });
  const census = await field("census");
  await add(site, "r:brief");
  await until(async () => (await field("census")) !== census);
  await uplink.untilReported({ state: "current", keys: 2, waiting: 0 });
  await site.call("DEL", "r:brief");
  await until(async () => (await field("census")) === census);
  expect(await isStored()).toBe(0);
  const writer = await field("writer");
  await runUplink();
  await until(async () => (await field("writer")) !== writer);
  await untilRow({ status: "ok", lost: 0 });
});

test("a site whose sent keys are all gone does not pass for a new one at a centre that has lost everything", async () => {
  await add(site, "r:monday");
  await runUplink();
  await untilRow({ status: "ok" });
  await uplink.untilReported({ state: "current", keys: 1, waiting: 0 });
  expect(await isStored()).toBe(0);
  await site.call("DEL", "r:monday");
  await until(isStored);
  await site.call("DEL", lossesKeyOf(PREFIX));
  await until(isStored);
  const writer = await field("writer");
  await runUplink();
  await until(async () => (await field("writer")) !== writer || (await field("rival")) !== null);
  await uplink.kill();
  await centre.call("DEL", record, `${PREFIX}r:monday`);
  await add(site, "r:tuesday");
  await runUplink();
  await dismissChangedKeys();
  await until(async () => !(await isStored()));

  await uplink.kill();
  await site.call("RENAME", "r:tuesday", "r:wednesday");
  await centre.call("DEL", record, `${PREFIX}r:tuesday`);
  await runUplink();
  await dismissChangedKeys();
});

test("a deletion that only the record reveals is noted at the site, until the uplink is removed", async () => {
  await centre.call("HSET", record, "owner", "any");
  await add(site, "r:monday");
  await runUplink();
  await untilRow({ status: "ok" });
  await uplink.kill();
  await site.call("DEL", "r:monday");
  await site.call("ACL", "SETUSER", "default", "-hset");
  await runUplink();
  await until(() => field("gap_at"));
  await site.call("ACL", "SETUSER", "default", "+hset");
  await until(isStored);
  await uplink.kill();
  await centre.call("HSET", record, "retired", 1);
  await remove();
  expect(await isStored()).toBe(0);
});

test("a new site is ok after start-now, and after a first start without a centre", async () => {
  await add(site, "r:skipped");
  await runJob(["atoll uplink start-now"]);
  await add(site, "r:unsent");
  const line = lineTo(centre.port);
  line.isDown = true;
  const offline = startUplink(site, line.url);
  await offline.untilReported({ waiting: 1 });
  await offline.kill();
  await runUplink();
  await untilRow({ status: "ok" });
});

test("losses that were stored for another address of the centre are reported", async () => {
  await add(site, "r:a");
  await site.call("HSET", lossesKeyOf(PREFIX), "former", "gone=7");
  await runUplink();
  await untilRow({ status: "losing", lost: 7 });
  expect(await field("loss:xgone")).toBe("7");
});

test("an uplink that cannot read its site notices that the claims were deleted", async () => {
  await centre.call("HSET", record, "owner", "one a/1.a/1", "rival", "two b/1.b/1");
  await site.call("ACL", "SETUSER", "default", "-scan");
  await centre.call("CONFIG", "RESETSTAT");
  await runUplink();
  await until(async () => (await centre.call("INFO", "commandstats")).includes("cmdstat_hget:"));
  await centre.call("HDEL", record, "owner", "rival");
  await untilRow({ status: "failing" });
});

test("a new site does not take the gap in another site's record for its own", async () => {
  await centre.call("HSET", record, "owner", "one a/1.a/1", "gap_at", Date.now());
  await site.call("ACL", "SETUSER", "default", "-scan");
  await runUplink();
  await untilRow({ status: "failing" });
  await site.call("ACL", "SETUSER", "default", "+scan");
  await until(() => field("rival"));
  expect(await isStored()).toBe(0);
});

test("a site without keys can withdraw its claim", async () => {
  await centre.call("HSET", record, "owner", "one a/1.a/1", "rival", "two");
  await remove();
  expect(await field("rival")).toBeNull();
});

test("old losses are no news in any number of reports, and their fields are limited", async () => {
  const report = (id, lost) => centre.call(...recordCommand(PREFIX, { lost, losses: [[id, 5]] }));
  await centre.call("HSET", record, "lost", 10);
  await report("a", 10);
  await report("b", 10);
  expect(await field("lost_at")).toBeNull();
  await centre.call("HSET", record, "loss_ids", lossFieldsMax + 1);
  await report("c", 10);
  expect(await field("lost_at")).not.toBeNull();
  expect(await field("loss:a")).toBeNull();
});

test("a site warns about losses that it may not store, and stores them once it may", async () => {
  const line = lineTo(centre.port);
  line.isDown = true;
  await add(site, "r:a", 7);
  await site.call("ACL", "SETUSER", "default", "-hset");
  const running = startUplink(site, line.url, "--interval", "200ms");
  await running.untilReported({ waiting: 7 });
  await site.call("XTRIM", "r:a", "MAXLEN", 0);
  await until(
    () => running.log.includes("+hdel"),
    undefined,
    () => running.log,
  );
  await site.call("ACL", "SETUSER", "default", "resetkeys", "~r:*", "~other");
  await grant(site, advised("grant-losses", running.log));
  await until(isStored);
  await site.call("ACL", "SETUSER", "default", "allkeys");
});

test("the advice to accept any site ends the conflict", async () => {
  await centre.call("HSET", record, "owner", "one other/1.other/1");
  await add(site, "r:a");
  await runUplink();
  await typeAt(centre, advised("accept-any-site", await untilCause("record-foreign")));
  await untilRow({ status: "ok" });
});

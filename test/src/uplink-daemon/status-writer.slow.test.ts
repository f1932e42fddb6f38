/** What the centre's list says after restarts of the uplink, and when two sites have one prefix. */
import { expect, test } from "bun:test";
import { lossesKeyOf } from "../../../src/uplink/names.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { advised } from "../../support/health/remedies.ts";

import { until } from "../../support/servers/server.ts";
import { listAt, untilSite } from "../../support/tools/site-records.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import {
  centre,
  runJob,
  runUplink,
  site,
  typeAt,
  untilCause,
  uplink,
  usePair,
} from "./advice-rig.ts";
import { End, lineTo, startUplink } from "./tool-rig.ts";

usePair();

const record = statusKeyOf(PREFIX);
const field = (name) => centre.call("HGET", record, name);
const untilRow = (wanted) => untilSite(centre.port, wanted);
const add = (end, key, count = 1) =>
  end.call(
    "EVAL",
    "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'v', n) end",
    1,
    key,
    count,
  );

async function remove() {
  await uplink.kill();
  await until(async () => !(await site.call("CLIENT", "LIST")).includes(PREFIX));
  await runJob(["atoll uplink remove"]);
}

test("a backlog keeps its age across a restart, and one of unknown age is not ok", async () => {
  await add(site, "r:a");
  await runUplink();
  await untilRow({ status: "ok" });
  await uplink.kill("SIGTERM");
  await untilRow({ state: "stopped" });
  await add(site, "r:a", 19_000);
  await centre.call("HINCRBY", record, "caught_at", -3 * 86_400_000);
  await runUplink(["--rate", "20kb", "--timeout", "1m"]);
  await untilRow({ status: "behind", text: "3 d behind" });
  await until(() => uplink.standing?.lag_seconds >= 3 * 86_400);
  await uplink.kill();
  await add(site, "r:a", 19_000);
  await centre.call("HDEL", record, "caught_at");
  await runUplink(["--rate", "20kb", "--timeout", "1m"]);
  await untilRow({ status: "warning", reason: "lag-unknown" });
});

test("losses reach the centre once, although their key and their process are gone", async () => {
  const line = lineTo(centre.port);
  const isStored = () => site.call("EXISTS", lossesKeyOf(PREFIX));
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
  await running.kill("SIGTERM");
  await untilRow({ state: "stopped" });
  await centre.call("HINCRBY", record, "lost_at", -86_400_000);
  startUplink(site, line.url, "--interval", "200ms");
  await untilRow({ status: "ok", lost: 77 });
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
  await untilRow({ status: "ok" });

  // Now the mistaken site owns the record, and has to hand it over.
  await runUplink([], real);
  await until(() => field("rival"));
  await remove();
  await untilRow({ status: "no-record" });
  await runUplink([], real);
  await untilRow({ status: "ok" });
});

import { afterEach, expect, test } from "bun:test";
import { uplinkWords } from "../../../src/box/share/box-settings.ts";
import { stateKeyOf } from "../../../src/uplink/names.ts";
import { statusKeyOf } from "../../../src/uplink/status.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { advised } from "../../support/health/remedies.ts";
import { runProgram } from "../../support/run/programs.ts";
import { elapse } from "../../support/run/time.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { PREFIX } from "../../support/tools/uplink.ts";
import { grant, typeAt } from "./advice-rig.ts";
import { endAll, startPair, startUplink, untilLength } from "./tool-rig.ts";

await useExecutable();
afterEach(endAll);

const outbox = ["--outbox", "--outbox-groups", "0", "--timeout", "20s"];
const untilEmpty = (site) => until(async () => (await site.call("XLEN", "r:a")) === 0);

/** Waits for this cause, and returns what the status then says. */
async function untilCause(uplink, code) {
  await until(
    () => uplink.status?.causes[0]?.code === code,
    90_000,
    () => uplink.log,
  );
  return uplink.status.reason;
}

test("a centre that cannot confirm writes is named beforehand, and the entries stay until it can", async () => {
  const { site, centre } = await startPair();
  const words = [`127.0.0.1:${site.port}`, centre.url, "--keys=r:*", `--prefix=${PREFIX}`];
  const check = () => runProgram([...atollCommand(), "uplink", ...words, ...outbox, "--check"]);
  await grant(centre, ["-waitaof -wait"]);
  await site.call("XGROUP", "CREATE", "r:a", "workers", 9, "MKSTREAM");
  const uplink = startUplink(site, centre.url, ...outbox);
  const rights = advised("grant-waitaof", await untilCause(uplink, "outbox-centre-denied"));
  const list = () => runProgram([...atollCommand(), "sites", `127.0.0.1:${centre.port}`]);
  const report = () => centre.call("HGET", statusKeyOf(PREFIX), "report");
  await until(async () => (await report())?.includes('"outbox"'));
  expect((await list()).output).toContain("outbox");
  await site.call("XADD", "r:a", 1, "v", 1);
  await untilLength(centre, "r:a", 1, uplink);
  await grant(centre, rights);
  await untilCause(uplink, "outbox-centre-volatile");
  expect(await site.call("XLEN", "r:a")).toBe(1);
  const { code, errors } = await check();
  expect(code).toBe(0);
  await typeAt(centre, advised("persist-centre", errors));
  await until(async () => {
    await site.call("XADD", "r:a", "2-*", "v", 1);
    return uplink.status.warnings === 0;
  });
  await untilEmpty(site);
});

test("entries stay until they are on the centre's disk, also if a new uplink only reads its cursor", async () => {
  const { site, centre } = await startPair(
    {},
    { args: ["--appendonly", "yes", "--appendfsync", "no"] },
  );
  // The uplink cannot tell this centre from one whose disk hangs.
  await grant(centre, ["-config|get"]);
  await site.call("XADD", "r:a", 1, "v", 1);
  const first = startUplink(site, centre.url, ...outbox);
  await untilLength(centre, "r:a", 1, first);
  await first.kill();
  const uplink = startUplink(site, centre.url, ...outbox, "--timeout", "2s");
  const [setting] = advised("repair-centre-disk", await untilCause(uplink, "outbox-unconfirmed"));
  await site.call("XADD", "r:b", 1, "v", 1);
  await untilLength(centre, "r:b", 1, uplink);
  expect(await site.call("XLEN", "r:a")).toBe(1);
  await centre.call("CONFIG", "SET", ...setting.split(" "));
  await uplink.kill();
  const patient = startUplink(site, centre.url, ...outbox);
  await untilEmpty(site);
  await centre.restart();
  await untilLength(centre, "r:a", 1, patient);
}, 300_000);

test("an unconfirmed outbox backs off at a full centre, and empties once the centre is trusted", async () => {
  const { site, centre } = await startPair(
    {},
    { args: ["--appendonly", "yes", "--appendfsync", "no"] },
  );
  await grant(centre, ["-config|get"]);
  await site.call("XADD", "r:a", 1, "v", 1);
  const first = startUplink(site, centre.url, ...outbox, "--timeout", "2s");
  const [option, directive] = advised(
    "trust-centre",
    await untilCause(first, "outbox-unconfirmed"),
  );
  await first.kill();
  await centre.call("CONFIG", "SET", "appendfsync", "always", "maxmemory", 1);
  const uplink = startUplink(site, centre.url, ...outbox);
  await untilCause(uplink, "centre-full");
  const countWaits = async () =>
    Number(/cmdstat_waitaof:calls=(\d+)/.exec(await centre.call("INFO", "commandstats"))[1]);
  const before = await countWaits();
  await elapse(1500);
  expect(await countWaits()).toBeLessThanOrEqual(before + 2);
  await centre.call("CONFIG", "SET", "appendfsync", "no");
  await centre.call("CONFIG", "SET", "maxmemory", 0);
  await uplink.kill();
  const settings = new Map([
    ["uplink-target", centre.url],
    [directive, "yes"],
  ]);
  expect(uplinkWords(settings)).toContain(option);
  startUplink(site, centre.url, ...outbox, option);
  await untilEmpty(site);

  const words = [`127.0.0.1:${site.port}`, centre.url, "--keys=r:*", `--prefix=${PREFIX}`];
  const removal = ["uplink", "remove", ...words, `--outbox-of=${centre.url}`, "--dry-run"];
  const { output, errors } = await runProgram([...atollCommand(), ...removal]);
  expect(output + errors).toContain("this uplink's current centre");
}, 300_000);

test("a centre that is killed without an append-only file gets all entries again", async () => {
  const { site, centre } = await startPair();
  for (let id = 1; id <= 100; id++) await site.call("XADD", "r:a", id, "v", 1);
  const uplink = startUplink(site, centre.url, ...outbox);
  await untilLength(centre, "r:a", 100, uplink);
  await untilCause(uplink, "outbox-centre-volatile");
  await elapse(500);
  await centre.restart();
  await untilLength(centre, "r:a", 100, uplink);
});

test("entries stay while the centre may evict them, and until an evicted stream is sent again", async () => {
  const args = ["--appendonly", "yes", "--maxmemory-policy", "allkeys-lru"];
  const { site, centre } = await startPair({}, { args });
  await site.call("XADD", "r:a", 1, "v", 1);
  const uplink = startUplink(site, centre.url, ...outbox);
  await untilLength(centre, "r:a", 1, uplink);
  await until(() => uplink.log.includes("lets it evict the entries"));
  await centre.call("DEL", `${PREFIX}r:a`);
  await site.call("XADD", "r:a", 2, "v", 1);
  await uplink.untilReported({ state: "failing" });
  await centre.call("CONFIG", "SET", "maxmemory-policy", "noeviction");
  await site.call("XADD", "r:b", 1, "v", 1);
  await untilLength(centre, "r:b", 1, uplink);
  await until(async () => (await site.call("XLEN", "r:b")) === 0);
  expect(await site.call("XLEN", "r:a")).toBe(2);
  await centre.call("DEL", `${PREFIX}r:a`, stateKeyOf(PREFIX, "r:a"));
  await site.call("XADD", "r:a", 3, "v", 1);
  await untilEmpty(site);
  await untilLength(centre, "r:a", 3, uplink);
});

testWithLater(
  ["redis8"],
  "an outbox works at a centre without a memory limit, and names a lost stream that stops it",
  async () => {
    const args = ["--appendonly", "yes", "--maxmemory-policy", "allkeys-lru", "--maxmemory", "0"];
    const { site, centre } = await startPair({}, { args, real: "redis8" });
    await site.call("XADD", "r:a", 1, "v", 1);
    // A heartbeat notices the acceptance, and comes after two timeouts.
    const uplink = startUplink(site, centre.url, ...outbox, "--timeout", "4s");
    await untilEmpty(site);
    await centre.call("DEL", `${PREFIX}r:a`);
    await site.call("XADD", "r:a", 2, "v", 1);
    await typeAt(
      centre,
      advised("accept-centre-loss", await untilCause(uplink, "outbox-key-missing")),
    );
    await untilEmpty(site);
  },
);

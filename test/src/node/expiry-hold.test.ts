/** A server whose clock has skipped some time. */
import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expiryFirmGapsMax, expiryGapsMax, expiryHoldFirmMs } from "../../../src/base/limits.ts";
import { holdFileBeside } from "../../../src/io/files/hold-file.ts";
import { ExpiryHold } from "../../../src/node/expiry-hold.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";
import { startServer, until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const preload = join(import.meta.dir, "../../support/preloads/settable-clock.ts");
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const newFolder = folders();

function rig(appendonly = "no") {
  const directory = newFolder();
  const record = join(directory, "dump.rdb.hidden");
  const setClock = (errorMs) => writeFileSync(join(directory, "clock-error"), String(errorMs));
  async function run(body) {
    const server = await startServer({ directory, preload, args: ["--appendonly", appendonly] });
    try {
      const client = await server.connect();
      await body(client, server);
      await client.must("SAVE");
    } finally {
      await server.stop();
    }
  }
  return { record, setClock, run };
}

test.each(["no", "yes"])("keys survive starts a year ahead, with appendonly %s", async (value) => {
  const { record, setClock, run } = rig(value);
  await run((client) => client.must("SET", "k", "v", "EX", 5000));
  setClock(365 * dayMs);
  await run(async (client, server) => {
    await server.untilLogged("in which 1 keys or their fields have expired");
    expect(await client.must("GET", "k")).toBeNull();
  });
  await run(async (client) => {
    setClock(0);
    await until(async () => (await client.must("GET", "k")) === "v");
    await until(() => !existsSync(record));
  });
});

test("a step of a running clock hides keys, too", async () => {
  const { setClock, run } = rig();
  await run(async (client, server) => {
    await client.must("SET", "k", "v", "EX", 5000);
    setClock(2 * dayMs);
    await server.untilLogged("The clock has skipped");
    setClock(0);
    await until(async () => (await client.must("GET", "k")) === "v");
  });
});

test("the record carries the hold and its running time across a restart", async () => {
  const { record, setClock, run } = rig();
  await run((client) => client.must("SET", "k", "v", "EX", 50));
  setClock(120_000);
  const gap = `0\n${Date.now() - 9 * dayMs} ${Date.now() + 120_000}`;
  writeFileSync(record, `${gap} 0\n`);
  await run(async (client, server) => {
    await server.untilLogged("The clock has skipped");
    expect(await client.must("DBSIZE")).toBe(1);
  });
  writeFileSync(record, `${gap} ${dayMs - 100}\n`);
  await run((client) => until(async () => (await client.must("DBSIZE")) === 0));
  expect(existsSync(record)).toBe(false);
});

test("keys survive a start with a clock that is two hours ahead", async () => {
  const { setClock, run } = rig();
  await run((client) => client.must("SET", "k", "v", "EX", 5000));
  setClock(2 * hourMs);
  await run(async (client, server) => {
    await server.untilLogged("The clock has skipped");
    setClock(0);
    await until(async () => (await client.must("GET", "k")) === "v");
  });
});

test("after a reboot, expired keys are deleted at once", async () => {
  const { setClock, run } = rig();
  await run((client) => client.must("SET", "k", "v", "EX", 50));
  setClock(120_000);
  await run(async (client) => expect(await client.must("DBSIZE")).toBe(0));
});

/** A machine whose clocks the test moves. Each start makes a new `ExpiryHold`, which finds the file of the last one. */
function machine() {
  const node = wholeNode();
  const { say } = linkClient(node);
  const file = holdFileBeside(join(newFolder(), "dump.rdb"));
  let wallMs = Date.now();
  let steadyMs = 0;
  let hold: ExpiryHold;
  node.clock.steadyMs = () => steadyMs;
  node.clock.nowMicroseconds = () => wallMs * 1000;
  node.clock.wallMs = () => wallMs;
  node.clock.nowMs = () => wallMs;
  function run(durationMs: number) {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= 10_000) {
      steadyMs += 10_000;
      wallMs += 10_000;
      hold.watch(wallMs);
      hold.cron(steadyMs);
    }
    node.engine.expireCycle(wallMs, 1e6);
  }
  function restartAfter(restMs: number) {
    hold = new ExpiryHold(node);
    hold.begin(wallMs, file);
    wallMs += restMs;
    hold.watch(wallMs);
  }
  return { say, run, restartAfter, file };
}

test("keys stay hidden for as long as the gap has lasted, or as the directive allows", () => {
  const { say, run, restartAfter } = machine();
  say("SET k v EX 60");
  restartAfter(hourMs);
  run(hourMs - 10_000);
  expect(say("DBSIZE")).toBe(":1\r\n");
  run(10_000);
  expect(say("DBSIZE")).toBe(":0\r\n");
  say("SET k v EX 60");
  restartAfter(hourMs);
  say("CONFIG SET hide-expired-keys-max 0");
  run(10_000);
  expect(say("DBSIZE")).toBe(":0\r\n");
});

test.each([
  ["five hours a week", 5 * hourMs, 7 * dayMs, 8],
  ["five minutes an hour", 300_000, 55 * 60_000, 40],
])("a machine that runs %s deletes the keys of earlier gaps", (_, runMs, restMs, starts) => {
  const { say, run, restartAfter, file } = machine();
  for (let start = 0; start < starts; start++) {
    say(`SET k${start} v EX 60`);
    restartAfter(restMs);
    run(runMs);
    expect(file.read().gaps.length).toBeWithin(1, expiryGapsMax + 1);
  }
  expect(Number(say("DBSIZE").slice(1))).toBeWithin(4, starts - 3);
});

test("noeviction refuses writes while a time server may still answer, and then frees hidden keys", () => {
  const { say, run, restartAfter } = machine();
  say("SETRANGE large 9999999 x\r\nEXPIRE large 60");
  restartAfter(dayMs);
  say("CONFIG SET maxmemory 8mb");
  run(expiryHoldFirmMs - 10_000);
  expect([say("SET k v").slice(0, 4), say("DBSIZE")]).toEqual(["-OOM", ":1\r\n"]);
  run(10_000);
  expect([say("SET k v"), say("DBSIZE")]).toEqual(["+OK\r\n", ":1\r\n"]);
});

test("noeviction frees hidden keys on a machine that only runs for minutes at a time", () => {
  const { say, run, restartAfter } = machine();
  say("SETRANGE large 9999999 x\r\nEXPIRE large 60");
  for (let start = 0; start <= expiryFirmGapsMax; start++) {
    restartAfter(hourMs);
    run(120_000);
  }
  say("CONFIG SET maxmemory 8mb");
  expect([say("SET k v"), say("DBSIZE")]).toEqual(["+OK\r\n", ":1\r\n"]);
});

/** A server whose clock has skipped a long time. */
import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startServer, until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const preload = join(import.meta.dir, "../../support/preloads/settable-clock.ts");
const dayMs = 86_400_000;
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
  await run((client) => client.must("SET", "k", "v", "EX", 5000));
  setClock(dayMs / 2);
  const gap = `${Date.now() - 9 * dayMs} ${Date.now() + dayMs / 2}`;
  writeFileSync(record, `${gap} 0\n`);
  await run(async (client, server) => {
    await server.untilLogged("The clock has skipped");
    expect(await client.must("DBSIZE")).toBe(1);
  });
  writeFileSync(record, `${gap} ${dayMs - 100}\n`);
  await run((client) => until(async () => (await client.must("DBSIZE")) === 0));
  expect(existsSync(record)).toBe(false);
});

test("after a short rest, expired keys are deleted at once", async () => {
  const { setClock, run } = rig();
  await run((client) => client.must("SET", "k", "v", "EX", 5000));
  setClock(dayMs / 2);
  await run(async (client) => expect(await client.must("DBSIZE")).toBe(0));
});

/** MODULE, and the DEBUG subcommands whose replies cannot be compared with redis-server's. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({ config: "enable-debug-command yes\n" });

async function restart(subcommand: string): Promise<void> {
  shared.client.send(`DEBUG ${subcommand} 1\r\n`);
  await shared.client.untilClosed(20_000);
  await until(
    async () => {
      try {
        shared.client = await shared.server.connect();
        return typeof (await shared.call("DBSIZE")) === "number";
      } catch {
        return false;
      }
    },
    20_000,
    () => shared.server.log,
  );
}

test("RESTART keeps data and configuration; CRASH-AND-RECOVER loses what was not saved", async () => {
  await shared.call("SET", "saved", 1);
  await shared.call("CONFIG", "SET", "hz", 17);
  await restart("RESTART");
  await shared.call("SET", "lost", 1);
  await restart("CRASH-AND-RECOVER");
  expect(await shared.call("KEYS", "*")).toEqual(["saved"]);
  const info = await shared.info();
  expect([info.get("hz"), info.get("process_id")]).toEqual(["17", String(shared.server.pid)]);
});

test("CONFIG-REWRITE-FORCE-ALL writes a file that gives the same configuration", async () => {
  const before = await shared.call("CONFIG", "GET", "*");
  await shared.client.must("DEBUG", "CONFIG-REWRITE-FORCE-ALL");
  const file = Bun.file(join(shared.server.directory, "redis.conf"));
  expect(await file.text()).toContain("\nmaxmemory-samples 5\n");
  await restart("CRASH-AND-RECOVER");
  expect(await shared.call("CONFIG", "GET", "*")).toEqual(before);
});

test.each(["SADD", "HSET", "ZADD"])("HTSTATS-KEY describes the table after %s", async (name) => {
  await shared.call(name, name, 0, 0);
  expect(await shared.fails("DEBUG", "HTSTATS-KEY", name)).toContain("not represented");
  await shared.call(name, name, ...Array.from({ length: 10_000 }, (_, at) => at >> 1));
  const text = String(await shared.call("DEBUG", "HTSTATS-KEY", name));
  expect(text).toContain("number of elements: 5000\n");
  expect(Number(/table size: (\d+)/.exec(text)?.[1])).toBeWithin(5000, 20_000);
});

test("CLIENT-EVICTION lists the clients that may be closed", async () => {
  await shared.call("CONFIG", "SET", "maxmemory-clients", "1gb");
  const line = `id=${await shared.call("CLIENT", "ID")} tot-mem=`;
  expect(await shared.call("DEBUG", "CLIENT-EVICTION")).toContain(line);
  await shared.call("CLIENT", "NO-EVICT", "on");
  expect(await shared.call("DEBUG", "CLIENT-EVICTION")).not.toContain(line);
});

test("PROTOCOL push sends a push and a reply, in RESP3 only", async () => {
  const client = await shared.server.connect();
  expect(String(await client.call("DEBUG", "PROTOCOL", "push"))).toContain("RESP2 is not");
  await client.must("HELLO", 3);
  expect(await client.call("DEBUG", "PROTOCOL", "push")).toContain("Some real reply");
  expect(client.pushes).toEqual([{ items: ["server-cpu-usage", 42] }]);
});

test("MODULE LOAD says why it fails", async () => {
  expect(await shared.fails("MODULE", "LOAD", "x.so")).toContain("cannot load Redis modules");
});

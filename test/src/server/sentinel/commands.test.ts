/** Atoll and redis-sentinel 7.0.15 watch one group, and reply the same to SENTINEL: fields, their order and types. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { splitArguments } from "../../../../src/config/quoting.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";

const servers: TestServer[] = [];
/** Atoll, then Redis. */
const clients: RespClient[] = [];
const ports = { PRIMARY: 0, SILENT: freePort(), NOBODY: freePort() };

async function start(options: ServerOptions): Promise<TestServer> {
  const server = await startServer(options);
  servers.push(server);
  return server;
}

const wordsOf = (command: string): string[] =>
  splitArguments(
    command.replace(/PRIMARY|SILENT|NOBODY/g, (name) => String(ports[name as keyof typeof ports])),
  )!;

const varying =
  /\b(last-[\w-]+|[\w-]+-time|info-refresh|link-pending-commands|slave-repl-offset|pid|run-delay|retry-num) \$ -?\d+/g;

/** The bytes of a reply, without lengths of strings, times, and what tells the two sentinels apart. */
async function shape(client: RespClient, command: string): Promise<string> {
  const text = (await client.rawCall("SENTINEL", ...wordsOf(command)))
    .replace(/:\d+\r\n\$\d+\r\n# Server\r\n[\s\S]*?# Keyspace\r\n\r\n/g, ":AGE $INFO ")
    .replace(/\$\d+\r\n/g, "$ ")
    .replaceAll("\r\n", " ")
    .replace(varying, "$1 $ N");
  const ofSentinels = servers.slice(2).map(({ port }) => port);
  return text
    .replace(/\b([12])\1{39}\b/g, "ID")
    .replace(new RegExp(`\\b(?:${ofSentinels.join("|")})\\b`, "g"), "PORT");
}

const shapes = (command: string): Promise<string[]> =>
  Promise.all(clients.map((client) => shape(client, command)));

async function untilBoth(command: string, pattern: RegExp): Promise<string[]> {
  let last: string[] = [];
  await until(
    async () => {
      last = await shapes(command);
      return last.every((text) => pattern.test(text));
    },
    30_000,
    () => `${pattern} in ${last.join("\n")}`,
  );
  return last;
}

async function expectSame(command: string): Promise<void> {
  const [ours, theirs] = await shapes(command);
  expect(`${command}: ${ours}`).toBe(`${command}: ${theirs}`);
}

describeWithRedis("beside redis-sentinel", () => {
  beforeAll(async () => {
    ports.PRIMARY = (await start({ args: ["--repl-diskless-sync-delay", "0"] })).port;
    const replica = await (
      await start({ args: wordsOf("--replicaof 127.0.0.1 PRIMARY") })
    ).connect();
    await until(async () => String(await replica.call("ROLE")).includes("connected"));
    replica.close();
    for (const real of [false, true]) {
      const config = [
        `myid ${(real ? "2" : "1").repeat(40)}`,
        `monitor m 127.0.0.1 ${ports.PRIMARY} 2`,
        "client-reconfig-script m /bin/true",
        "notification-script m /bin/false",
      ].map((line) => `sentinel ${line}\n`);
      const sentinel = await start({ real, config: config.join(""), args: ["--sentinel"] });
      clients.push(await sentinel.connect());
    }
    await untilBoth("sentinels m", /flags \$ sentinel /);
    await untilBoth("replicas m", /flags \$ slave .*master-link-status \$ ok/);
  });

  afterAll(async () => {
    for (const client of clients) client.close();
    await Promise.all(servers.map((server) => server.stop()));
  });

  describe.each([2, 3])("RESP%d", (protocol) => {
    beforeAll(async () => {
      for (const client of clients) await client.must("HELLO", protocol);
    });

    test.each([
      "masters",
      "master m",
      "replicas m",
      "slaves m",
      "sentinels m",
      "get-master-addr-by-name m",
      "is-master-down-by-addr 127.0.0.1 PRIMARY 0 *",
      "is-master-down-by-addr 127.0.0.1 NOBODY 0 *",
      "ckquorum m",
      "info-cache m x",
      "myid",
      "flushconfig",
      "debug",
      "debug ask-period 1000",
      "simulate-failure help",
      "config set announce-port 0",
      "config get announce*",
      "config get sentinel-*",
      "config get x",
    ])("%s", expectSame);

    test("pending-scripts, with one that has failed", async () => {
      const [ours, theirs] = await untilBoth("pending-scripts", /scheduled/);
      expect(ours).toBe(theirs!);
    });

    test("bad input", async () => {
      const ofGroups =
        "master replicas slaves sentinels get-master-addr-by-name ckquorum failover remove reset info-cache";
      for (const command of [
        ...ofGroups.split(" ").flatMap((name) => [name, `${name} x`]),
        "masters x",
        "myid x",
        "is-master-down-by-addr 127.0.0.1 x 0 *",
        "monitor m 127.0.0.1 NOBODY 2",
        "monitor n 127.0.0.1 NOBODY 0",
        "monitor n 127.0.0.1 NOBODY x",
        "monitor n 127.0.0.1 x 2",
        "monitor n 127.0.0.1 65536 2",
        "set x quorum 1",
        "set m quorum 0",
        "set m x 1",
        "set m down-after-milliseconds -1",
        "set m rename-command config",
        "set m notification-script /bin/true",
        "config set resolve-hostnames x",
        "debug x 1",
        "simulate-failure x",
      ])
        await expectSame(command);
    });

    test("a primary that does not answer, from MONITOR to REMOVE", async () => {
      await expectSame("monitor n 127.0.0.1 SILENT 2");
      await expectSame("info-cache n");
      await expectSame("set n down-after-milliseconds 1 parallel-syncs 3 auth-pass p");
      await untilBoth("master n", /s_down,master,disconnected/);
      for (const command of [
        "master n",
        "replicas n",
        "ckquorum n",
        "failover n",
        `is-master-down-by-addr 127.0.0.1 SILENT ${protocol} ${"a".repeat(40)}`,
        "reset n",
        "remove n",
      ])
        await expectSame(command);
    });
  });
});

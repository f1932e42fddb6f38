/** A sentinel as a whole process: its start, its commands, its file, and one failover. */

import { afterEach, expect, test } from "bun:test";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import {
  atollCommand,
  type ServerOptions,
  spawnServer,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "atoll-sentinel-"));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function start(options: ServerOptions): Promise<{ server: TestServer; client: RespClient }> {
  const server = await startServer(options);
  cleanups.push(() => server.stop());
  const client = await server.connect();
  cleanups.push(() => client.close());
  return { server, client };
}

const startSentinel = (config: string, options: ServerOptions = {}) =>
  start({ ...options, config, args: ["--sentinel", ...(options.args ?? [])] });
const pathOf = ({ directory }: TestServer): string => join(directory, "redis.conf");
const textOf = (server: TestServer): string => readFileSync(pathOf(server), "latin1");
/** Nothing listens at its address. */
const monitorLine = (): string => `sentinel monitor m 127.0.0.1 ${freePort()} 2\n`;

testWithRedis("it has the commands, INFO and HELLO of redis-sentinel, and no data", async () => {
  const config = `${monitorLine()}appendonly yes\nsave 1 1\ncluster-enabled yes\n`;
  const { server, client } = await startSentinel(config);
  const real = (await startSentinel(monitorLine(), { real: true })).client;
  const names = async (of: RespClient) => ((await of.call("COMMAND", "LIST")) as string[]).sort();
  expect(await names(client)).toEqual(await names(real));
  expect(await client.call("SENTINEL", "PRIMARIES")).toHaveLength(1);
  expect(String(await client.call("CLIENT", "HELP"))).not.toMatch(
    /SETINFO|client lib|NO-TOUCH|REDIRECT,/,
  );
  const ofLaterVersions =
    /^(pubsub_clients|watching_clients|total_watched_keys|total_blocking_keys|evicted_scripts|io_threaded_total_prefetch_|client_\w+_disconnections|(instantaneous_)?eventloop_)/;
  const fields = async (of: RespClient) =>
    String(await of.call("INFO", "all"))
      .match(/^[^:\r\n]+/gm)!
      .filter((name) => !/^(acl_|atoll_|sentinel_total_tilt)/.test(name))
      .filter((name) => !ofLaterVersions.test(name));
  expect(await fields(client)).toEqual(await fields(real));
  expect(await client.call("INFO", "server")).toContain("redis_mode:sentinel");
  const hello = async (of: RespClient) => ((await of.call("HELLO")) as unknown[]).slice(8);
  expect(await hello(client)).toEqual(await hello(real));
  for (const words of [
    ["ROLE"],
    ["PUBLISH", "a", "b"],
    ["GET", "a"],
    ["QUIT"],
    ["SENTINEL", "x"],
    ["ACL", "CAT", "read"],
    ["SHUTDOWN", "ABORT"],
  ])
    expect(String(await client.call(...words))).toBe(String(await real.call(...words)));
  expect(await client.call("SENTINEL", "HELP")).toContain("MYID");
  expect(await server.signal("SIGTERM")).toBe(0);
  await server.outputEnded;
  expect(server.log).toMatch(
    /:X .* Sentinel ID is [0-9a-f]{40}\n(.*\n)*.* \+monitor master m 127.0.0.1 \d+ quorum 2\n/,
  );
  expect(readdirSync(server.directory)).toEqual(["redis.conf"]);
});

test("a hello that a client publishes goes to the protocol", async () => {
  const port = freePort();
  const { client } = await startSentinel(`sentinel monitor m 127.0.0.1 ${port} 2\n`);
  const hello = `127.0.0.1,${freePort()},${"a".repeat(40)},0,m,127.0.0.1,${port},0`;
  expect(await client.call("PUBLISH", "__sentinel__:hello", hello)).toBe(1);
  expect(String(await client.call("SENTINEL", "SENTINELS", "m"))).toContain("a".repeat(40));
});

test("with TLS and a password, two sentinels meet at their TLS ports", async () => {
  const authority = new TestAuthority();
  cleanups.push(() => authority.remove());
  const [primaryPort, ...ports] = [freePort(), freePort(), freePort()];
  const args = (port: number) => [...authority.serverArguments, "--tls-port", String(port)];
  await start({ args: args(primaryPort) });
  const config = `tls-replication yes\nrequirepass pw\nsentinel monitor m 127.0.0.1 ${primaryPort} 2\n`;
  await startSentinel(config, { args: args(ports[0]) });
  const { client } = await startSentinel(config, { args: args(ports[1]) });
  expect(String(await client.call("SENTINEL", "MYID"))).toContain("NOAUTH");
  await client.call("AUTH", "pw");
  const peer = new RegExp(`,port,${ports[0]},.*,flags,sentinel,.*,last-ping-sent,0,`);
  await until(
    async () => peer.test(String(await client.call("SENTINEL", "SENTINELS", "m"))),
    15_000,
  );
});

test("a data server has no SENTINEL", async () => {
  const { client } = await start({});
  expect(String(await client.call("SENTINEL", "MYID"))).toContain("unknown command");
  expect(String(await client.call("ACL", "CAT", "admin"))).not.toContain("sentinel");
});

testWithRedis(
  "the file keeps its comments, its mode and its users, and redis-sentinel starts with it",
  async () => {
    const directory = newDirectory();
    writeFileSync(join(directory, "redis.conf"), "", { mode: 0o600 });
    const config = `# first\nsentinel down-after-milliseconds m 7000\n# second\n${monitorLine()}`;
    const { server, client } = await startSentinel(config, { directory });
    const id = await client.call("SENTINEL", "MYID");
    expect(textOf(server)).toContain(`sentinel myid ${id}\n`);
    await client.call("ACL", "SETUSER", "app", "on", ">pw", "+sentinel|myid");
    rmSync(pathOf(server));
    await client.call("SENTINEL", "FLUSHCONFIG");
    expect(textOf(server)).toStartWith(config);
    expect(textOf(server)).not.toContain("\n\n");
    rmSync(pathOf(server));
    writeFileSync(pathOf(server), config, { mode: 0o600 });
    await client.call("SENTINEL", "SET", "m", "down-after-milliseconds", "8000");
    expect(textOf(server)).toStartWith(config.replace("7000", "8000"));
    expect(statSync(pathOf(server)).mode & 0o777).toBe(0o600);
    for (const real of [false, true]) {
      const next = (await startSentinel(textOf(server), { real })).client;
      expect(await next.call("AUTH", "app", "pw")).toBe("OK");
      expect(await next.call("SENTINEL", "MYID")).toBe(id);
      expect(String(await next.call("SENTINEL", "MASTERS"))).toContain("NOPERM");
    }
  },
);

test("lines of an included file are not repeated, and a change to one survives a restart", async () => {
  const included = join(newDirectory(), "group.conf");
  writeFileSync(included, `${monitorLine()}sentinel parallel-syncs m 3\n`);
  const { server, client } = await startSentinel(
    `sentinel parallel-syncs m 2\ninclude ${included}\n`,
  );
  expect(textOf(server)).not.toMatch(/monitor|parallel-syncs/);
  await client.call("SENTINEL", "SET", "m", "quorum", "5", "parallel-syncs", "4");
  const next = (await startSentinel(textOf(server))).client;
  expect(String(await next.call("SENTINEL", "MASTER", "m"))).toMatch(/quorum,5,.*parallel-syncs,4/);
});

test("a failure to save is logged once", async () => {
  const { server, client } = await startSentinel(monitorLine());
  rmSync(server.directory, { recursive: true });
  for (let count = 0; count < 2; count++)
    expect(String(await client.call("SENTINEL", "FLUSHCONFIG"))).toContain("ERR");
  await server.stop();
  await server.outputEnded;
  expect(server.log.match(/not able to save/g)).toHaveLength(1);
});

test.each([
  [["-"], "cannot read its configuration from standard input"],
  [["missing.conf"], "can't open config file"],
  [["/dev/null"], "is not writable: Not a regular file"],
])("atoll sentinel %j does not start", (words, reason) => {
  const { exitCode, stdout, stderr } = Bun.spawnSync([...atollCommand(), "sentinel", ...words], {
    cwd: newDirectory(),
  });
  expect(`${stdout}${stderr}`).toContain(reason);
  expect(exitCode, `${stdout}${stderr}`).toBe(1);
});

test("a wrong line is named, without its password", async () => {
  const server = await spawnServer({
    config: "\nsentinel auth-pass m secret\n",
    args: ["--sentinel"],
  });
  cleanups.push(() => server.stop());
  await server.outputEnded;
  await server.untilLogged("at line 2\n>>> 'sentinel auth-pass m (redacted)'\nNo such master");
  expect(await server.process.exited).toBe(1);
});

test("it replaces a primary that it knows by name, and tells its subscribers, its script and its file", async () => {
  const args = ["--repl-diskless-sync-delay", "0"];
  const primary = (await start({ args })).server;
  const replica = await start({ args: ["--replicaof", "127.0.0.1", String(primary.port)] });
  await until(async () => String(await replica.client.call("ROLE")).includes("connected"));
  const script = join(newDirectory(), "script");
  writeFileSync(script, '#!/bin/sh\necho "$1 $7" > "$0.new" && mv "$0.new" "$0.out"\n', {
    mode: 0o755,
  });
  const { server, client } = await startSentinel(
    "sentinel resolve-hostnames yes\nsentinel deny-scripts-reconfig no\n",
  );
  const name = "$(id);é";
  expect(
    await client.call("SENTINEL", "MONITOR", name, "localhost", String(primary.port), "1"),
  ).toBe("OK");
  await client.call(
    "SENTINEL",
    "SET",
    name,
    "down-after-milliseconds",
    "1000",
    "client-reconfig-script",
    script,
  );
  await until(async () =>
    String(await client.call("SENTINEL", "REPLICAS", name)).includes("master-link-status,ok"),
  );
  const subscriber = await server.connect();
  cleanups.push(() => subscriber.close());
  await subscriber.call("SUBSCRIBE", "+switch-master");
  await primary.signal("SIGKILL");
  const { port } = replica.server;
  expect(await subscriber.next()).toEqual([
    "message",
    "+switch-master",
    `${name} 127.0.0.1 ${primary.port} 127.0.0.1 ${port}`,
  ]);
  await replica.client.untilClosed();
  await replica.server.untilLogged("MASTER MODE enabled");
  expect(textOf(server)).toContain(` 127.0.0.1 ${port} 1\n`);
  await until(() => existsSync(`${script}.out`));
  expect(readFileSync(`${script}.out`, "utf8")).toBe(`${name} ${port}\n`);
});

/** What the directives of later versions do in a running server. Those of TLS are in test/src/tls/peer-names.slow.test.ts. */
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeCommand, type RespClient } from "../../support/clients/resp-client.ts";
import { missingRoot, unless } from "../../support/run/needs.ts";
import {
  type ServerOptions,
  spawnServer,
  startServer,
  type TestServer,
  until,
} from "../../support/servers/server.ts";

const servers: TestServer[] = [];
const directories: string[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) {
    await server.signal("SIGKILL");
    await server.stop();
  }
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

const usual = 'save ""\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n';

async function start(
  config: string,
  options: ServerOptions = {},
): Promise<[RespClient, TestServer]> {
  const server = await startServer({ ...options, config: usual + config });
  servers.push(server);
  return [await server.connect(), server];
}

async function expectNoStart(
  config: string,
  reason: string,
  options: ServerOptions = {},
): Promise<void> {
  const server = await spawnServer({ ...options, config: usual + config });
  servers.push(server);
  await server.untilLogged(reason, 20_000);
  expect(await server.process.exited).toBe(1);
}

function directoryWith(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), "atoll-later-"));
  directories.push(directory);
  mkdirSync(join(directory, "appendonlydir"));
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(directory, name), text, "latin1");
  return directory;
}

test("log-format applies from the first line on, and a client cannot forge a line", async () => {
  const [client, server] = await start(
    "log-format json\nlog-timestamp-format iso8601\nalways-show-logo yes",
    { env: { TZ: "IST-5:30" } },
  );
  await client.must("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, '售罄"\n\x1b[2J');
  await server.untilLogged("售罄");
  const lines = server.log
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(lines.at(-1)).toMatchObject({ role: "primary", message: '售罄"\\n\\x1b[2J' });
  expect(lines[0].timestamp).toEndWith("+05:30");
  await client.must("CONFIG", "SET", "loglevel", "nothing");
  await client.must("DEBUG", "LOG", "unheard");
  await client.must("CONFIG", "SET", "loglevel", "notice", "log-format", "logfmt");
  await client.must("DEBUG", "LOG", "heard");
  await server.untilLogged('message="DEBUG LOG: heard"');
  expect(server.log).not.toContain("unheard");
});

test("zone, limits of the slow log, and lrm", async () => {
  const [client] = await start(
    "availability-zone hall-2\nslowlog-log-slower-than 0\nmaxmemory-policy allkeys-lrm",
  );
  expect(String(await client.must("INFO", "server"))).toContain("availability_zone:hall-2\r");
  expect(((await client.must("HELLO")) as string[]).slice(-2)).toEqual([
    "availability_zone",
    "hall-2",
  ]);

  const logged = async (...command: string[]): Promise<unknown> => {
    await client.must(...command);
    return ((await client.must("SLOWLOG", "GET", 1)) as unknown[][])[0]?.[3];
  };
  expect(await logged("CONFIG", "SET", "primaryauth", "x")).toEqual([
    "CONFIG",
    "SET",
    "primaryauth",
    "(redacted)",
  ]);
  await client.must(
    "CONFIG",
    "SET",
    "slowlog-entry-max-argc",
    3,
    "slowlog-entry-max-string-len",
    5,
  );
  expect(await logged("RPUSH", "long-key", "a", "b")).toEqual([
    "RPUSH",
    "long-... (3 more bytes)",
    "... (2 more arguments)",
  ]);
  await client.must(
    "CONFIG",
    "SET",
    "slowlog-entry-max-argc",
    99,
    "slowlog-entry-max-string-len",
    999,
  );
  const many = Array.from({ length: 50 }, () => "v".repeat(200));
  for (const command of [
    ["RPUSH", "list", ...many],
    ["EVAL", "return 1", "0", ...many],
  ]) {
    expect(await logged(...command)).toEqual(command);
  }

  await client.must("CONFIG", "SET", "maxmemory", 1);
  await until(async () => (await client.must("DBSIZE")) === 0);
});

test("by default, the log hides keys, arguments and names", async () => {
  const emptySet = "REDIS0009\x02\x0asecret-key\x00\xff\0\0\0\0\0\0\0\0";
  const directory = directoryWith({ "dump.rdb": emptySet });
  const [client, server] = await start("loglevel verbose\nuser secret-user on nopass +@all ~*", {
    directory,
  });
  const other = await server.connect();
  for (const each of [client, other])
    await each.must("HELLO", 2, "AUTH", "secret-user", "x", "SETNAME", "secret-name");
  other.close();
  await server.untilLogged(/Client closed connection .* name=\*redacted\* .* user=\*redacted\* /);
  client.send(encodeCommand(["DEBUG", "PANIC"]));
  await server.untilLogged("BUG REPORT END");
  await server.untilLogged("skipping empty key: *redacted*");
  await server.untilLogged("argv[1]: *redacted*");
  expect(server.log).not.toContain("secret");
});

test("primaryauth, a load without disk, and propagation-error-behavior on a replica", async () => {
  const [primary, { port }] = await start(
    "user copy on >pw +@all\nuser default on nopass +@all -psync -sync ~*",
  );
  await primary.must("SET", "a", "new");
  const [replica, server] = await start(
    "primaryuser copy\nprimaryauth pw\nrepl-diskless-load flushdb\nhide-user-data-from-log yes\npropagation-error-behavior panic-on-replicas",
  );
  await replica.must("SET", "old", "1");
  await replica.must("REPLICAOF", "127.0.0.1", port);
  await until(async () => (await replica.call("GET", "a")) === "new", 20_000);
  expect(await replica.must("DBSIZE")).toBe(1);
  await server.untilLogged(/MASTER <-> REPLICA sync: receiving .* to parser/);
  await primary.must("DEBUG", "REPLICATE", "NO-SUCH-COMMAND", "secret");
  await server.untilLogged("This replica panicked", 20_000);
  expect(await server.process.exited).toBe(1);
  expect(server.log).not.toContain("secret");
});

test("propagation-error-behavior panic refuses an append-only file with a command that fails", async () => {
  const commands = [
    ["SET", "a", "x"],
    ["INCR", "a"],
  ].map((command) => encodeCommand(command));
  const directory = directoryWith({
    "appendonlydir/appendonly.aof.manifest": "file appendonly.aof.1.incr.aof seq 1 type i\n",
    "appendonlydir/appendonly.aof.1.incr.aof": commands.join(""),
  });
  const config = "appendonly yes\npropagation-error-behavior";
  await expectNoStart(`${config} panic`, "'propagation-error-behavior panic' is set", {
    directory,
  });
  const [client] = await start(`${config} panic-on-replicas`, { directory });
  await until(async () => (await client.call("GET", "a")) === "x");
});

test("a safe shutdown waits until the primary has no slots", async () => {
  const [client, server] = await start(
    "shutdown-on-sigterm safe\ncluster-slot-stats-enabled cpu net\ncluster-bus-port-protected-mode no",
    { cluster: true },
  );
  await client.must("CLUSTER", "ADDSLOTS", 7);
  expect(String(await client.must("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 7, 7))).toContain(
    "cpu-usec",
  );
  server.process.kill("SIGTERM");
  await server.untilLogged("can't exit: this primary has slots");
  expect(String(await client.call("SHUTDOWN", "SAFE"))).toContain("Errors trying to SHUTDOWN");
  await client.must("CLUSTER", "DELSLOTS", 7);
  expect(await server.signal("SIGTERM")).toBe(0);
});

test("SHUTDOWN SAFE FORCE only warns", async () => {
  const [client, server] = await start("", { cluster: true });
  await client.must("CLUSTER", "ADDSLOTS", 7);
  client.send(encodeCommand(["SHUTDOWN", "SAFE", "FORCE"]));
  await server.untilLogged("Exit anyway: this primary has slots");
  expect(await server.process.exited).toBe(0);
});

/** A line of /etc/group that a new file does not get by itself. Only root may choose any group. */
const otherGroup = readFileSync("/etc/group", "utf8")
  .split("\n")
  .map((line) => line.split(":"))
  .filter(([, , id]) => id && Number(id) !== process.getegid?.())
  .findLast(([, , id]) => missingRoot === undefined || process.getgroups?.().includes(Number(id)));
const testWithGroup = unless(otherGroup ? undefined : "needs root or a second group", test);

testWithGroup("unixsocketgroup sets the group of the socket", async () => {
  const [name, , id] = otherGroup;
  const [, server] = await start(`unixsocket s\nunixsocketperm 770\nunixsocketgroup ${name}`);
  const { gid, mode } = statSync(join(server.directory, "s"));
  expect([gid, mode & 0o777]).toEqual([Number(id), 0o770]);
});

test("an unknown unixsocketgroup stops the start", async () => {
  await expectNoStart("unixsocket s\nunixsocketgroup no-such-group", "the group was not found");
});

import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { freePort } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import {
  atollCommand,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";
import {
  type Call,
  entriesOf,
  FaultyLine,
  PREFIX,
  samplesOf,
  TestUplink,
} from "../../../support/tools/uplink.ts";

/** The fewest rights with which a site's user can send streams and series. */
const RIGHTS = `~${PREFIX}* +eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +ts.add +ping +cluster|slots +client|setname`;

const authority = new TestAuthority();
const tlsPort = freePort();
let servers: TestServer[];
let site: Call;
let centre: Call;
const ends: (() => unknown)[] = [];
const lastEnds: (() => unknown)[] = [() => authority.remove()];

beforeAll(async () => {
  const tls = [
    "--tls-port",
    `${tlsPort}`,
    "--tls-auth-clients",
    "no",
    ...authority.serverArguments,
  ];
  servers = await Promise.all(
    [[], tls].map((args) => startServer({ args: ["--save", "", ...args] })),
  );
  const clients = await Promise.all(servers.map((server) => server.connect()));
  [site, centre] = clients.map((client): Call => client.must.bind(client)) as [Call, Call];
  lastEnds.push(
    ...clients.map((each) => () => each.close()),
    ...servers.map((each) => () => each.stop()),
  );
  await centre("ACL", "SETUSER", "plant7", "on", ">hunter2", ...RIGHTS.split(" "));
});
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
  for (const call of [site, centre]) {
    await call("CONFIG", "SET", "maxmemory", 0);
    await call("FLUSHALL");
  }
});
afterAll(async () => {
  for (const end of lastEnds) await end();
});

function start(url: string, args: string[] = [], env = {}, reportsTo: "test" | "site" = "test") {
  const uplink = new TestUplink(servers[0]!.port, url, args, env, reportsTo);
  ends.push(() => uplink.kill());
  return uplink;
}

function newLine() {
  const line = new FaultyLine(servers[1]!.port);
  ends.push(() => line.close());
  return line;
}

async function add(key: string, count: number, ...options: (string | number)[]) {
  for (let at = 0; at < count; at++) await site("XADD", key, ...options, "*", "v", at);
}

async function untilArrived(key: string) {
  const isEqual = async () =>
    Bun.deepEquals(await entriesOf(centre, PREFIX + key), await entriesOf(site, key));
  await until(isEqual, undefined, () => `${key} at the centre`);
}

const tool = (...args: string[]) => runProgram([...atollCommand(), "uplink", ...args]);

test("it sends what matches, over TLS, as a user who has only the prefix, and finds new keys", async () => {
  await add("r:1", 3);
  await add("other", 1);
  await site("SET", "r:text", "x");
  // As an editor on Windows saves it.
  writeFileSync(authority.path("password"), "\ufeffhunter2 \r\n\r\n");
  const files = [
    "--centre-password-file",
    authority.path("password"),
    "--centre-cacert",
    authority.path("ca.crt"),
  ];
  const uplink = start(`rediss://127.0.0.1:${tlsPort}`, [
    ...files,
    "--centre-user",
    "plant7",
    "--keys",
    "s:*",
  ]);
  await untilArrived("r:1");
  await add("r:2", 2);
  await site("TS.ADD", "s:1", 1000, 21.5);
  await untilArrived("r:2");
  await until(async () => (await samplesOf(centre, `${PREFIX}s:1`)).get(1000) === "21.5");
  await uplink.untilReported({ state: "current", keys: 3, lost: 0 });
  await until(async () => (await centre("EXISTS", `${PREFIX}atoll-uplink:status`)) === 1);
  // Three keys with their hashes, and the status record with its clock.
  expect(await centre("DBSIZE")).toBe(8);
  expect(await centre("ACL", "LOG")).toEqual([]);
  expect(await uplink.kill("SIGTERM")).toBe(0);
  expect(uplink.log).not.toContain("hunter2");
});

test("it refuses a certificate of another authority or for another name, and a wrong password", async () => {
  const check = async (host: string, password: string, ...args: string[]) => {
    const words = [
      "127.0.0.1:1",
      `rediss://${host}:${tlsPort}`,
      "--centre-user=plant7",
      "--keys",
      "*",
      "--prefix",
      PREFIX,
    ];
    const env = { ATOLL_UPLINK_PASSWORD: password };
    const run = await runProgram([...atollCommand(), "uplink", ...words, "--check", ...args], {
      env,
    });
    return `${run.code} ${run.output}${run.errors}`;
  };
  const trust = ["--centre-cacert", authority.path("ca.crt")];
  expect(await check("127.0.0.1", "hunter2", ...trust)).toBe("0 The centre accepts the login.\n");
  expect(await check("127.0.0.1", "hunter2")).toMatch(/^1 .*certificate verify failed/);
  expect(await check("localhost", "hunter2", ...trust)).toMatch(
    /^1 .*does not match the centre's host name/,
  );
  expect(await check("127.0.0.1", "wrong", ...trust)).toMatch(/^1 .*WRONGPASS/);
});

test("bad arguments are named, and a password is never repeated", async () => {
  const usual = ["--keys", "r:*", "--prefix", "p:"];
  for (const [args, text] of [
    [["h:1", "redis://u:hunter2@c", ...usual], "must not have a password"],
    [
      ["h:1", "redis://c", ...usual, "--centre-password-file", "hunter2"],
      "password file does not exist",
    ],
    [["h:1", "redis://c", ...usual, "--centre-cacert", "ca.crt"], "needs a URL with rediss://"],
    [["h:1", "redis://c", "--keys", "r:*"], "--prefix needs"],
  ] as const) {
    const { code, errors } = await tool(...args);
    expect([code, errors]).toEqual([1, expect.stringContaining(text)]);
    expect(errors).not.toContain("hunter2");
  }
});

test("while the line is down it reports why, what waits and what is lost, and then catches up", async () => {
  const line = newLine();
  await add("r:1", 5);
  const uplink = start(line.url);
  await untilArrived("r:1");
  await uplink.untilReported({ state: "current", waiting: 0 });
  line.isDown = true;
  line.cut();
  await uplink.untilReported({ state: "offline" });
  await add("r:1", 30);
  await site("XTRIM", "r:1", "MAXLEN", 10);
  const status = await uplink.untilReported({ state: "offline", waiting: 10, lost: 20 });
  expect(status.reason).toStartWith(`127.0.0.1:${line.port}: `);
  line.isDown = false;
  await uplink.untilReported({ state: "current", waiting: 0, lost: 20, sent: 15 });
  expect(await centre("XLEN", `${PREFIX}r:1`)).toBe(15);
  await until(() =>
    /is offline: .*were lost without being stored at the centre, most recently from the key r:1.*is current/s.test(
      uplink.log,
    ),
  );
});

test("a key that the centre refuses stops no other, and follows when it may", async () => {
  await centre("SET", `${PREFIX}r:bad\x1b`, "x");
  await add("r:bad\x1b", 3);
  const uplink = start(newLine().url);
  const { reason } = await uplink.untilReported({ state: "failing", failing_keys: 1 });
  expect(reason).toMatch(/^r:bad_: at the centre: WRONGTYPE .*kind of value$/);
  await add("r:good", 3);
  await untilArrived("r:good");
  await centre("DEL", `${PREFIX}r:bad\x1b`);
  await untilArrived("r:bad\x1b");
  await uplink.untilReported({ state: "current", failing_keys: 0 });
});

test("a full site still forwards, and a full centre loses nothing", async () => {
  await add("r:1", 200);
  await site("TS.ADD", "r:2", 5, 1);
  for (const call of [site, centre]) await call("CONFIG", "SET", "maxmemory", 1);
  const uplink = start(newLine().url);
  const { reason } = await uplink.untilReported({ state: "failing", failing_keys: 2 });
  expect(reason).toContain("at the centre: OOM");
  await centre("CONFIG", "SET", "maxmemory", 0);
  await untilArrived("r:1");
  await until(async () => (await samplesOf(centre, `${PREFIX}r:2`)).size === 1);
});

test("a centre that is emptied under an open, idle connection gets all keys again", async () => {
  for (const key of ["r:1", "r:2", "r:3"]) await add(key, 2);
  const uplink = start(newLine().url, ["--timeout", "200ms"]);
  await uplink.untilReported({ state: "current", keys: 3, waiting: 0 });
  await centre("FLUSHALL");
  for (const key of ["r:1", "r:2", "r:3"]) await untilArrived(key);
});

test("a centre that has become a replica is left, so that its name can lead to the new primary", async () => {
  const old = await startServer({
    args: ["--save", "", "--replicaof", "127.0.0.1", `${freePort()}`],
  });
  ends.push(() => old.stop());
  const line = newLine();
  line.targetPort = old.port;
  await add("r:1", 2);
  const uplink = start(line.url);
  await until(
    () => uplink.log.includes("READONLY"),
    undefined,
    () => uplink.log,
  );
  line.targetPort = servers[1]!.port;
  await untilArrived("r:1");
});

test("the heartbeat finds an emptied centre also when another key is written first", async () => {
  await add("r:old", 2);
  const uplink = start(newLine().url, ["--timeout", "500ms"]);
  await uplink.untilReported({ state: "current", keys: 1, waiting: 0 });
  await centre("FLUSHALL");
  await add("r:new", 1);
  for (const key of ["r:new", "r:old"]) await untilArrived(key);
});

test("while the line is full, the figures still follow the site", async () => {
  const line = newLine();
  await add("r:other", 1);
  const uplink = start(line.url);
  await uplink.untilReported({ state: "current", keys: 1, waiting: 0 });
  await add("r:large", 1);
  await untilArrived("r:large");
  line.stall();
  const before = line.bytesUp;
  await site("XADD", "r:large", "*", "v", "x".repeat(300_000));
  await until(() => line.bytesUp > before + 256 * 1024);
  await add("r:other", 9, "MAXLEN", 2);
  await uplink.untilReported({ lost: 7 });
});

test("--check fails for a cluster that names only a node which cannot be reached", async () => {
  const args = ["--cluster-enabled", "yes", "--cluster-announce-port", `${freePort()}`];
  const node = await startServer({ args, cluster: true });
  ends.push(() => node.stop());
  const client = await node.connect();
  await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383).finally(() => client.close());
  const url = `redis://127.0.0.1:${node.port}`;
  const { code, errors } = await tool("127.0.0.1:1", url, "--keys=*", "--prefix=p:", "--check");
  expect([code, errors]).toEqual([1, expect.stringContaining(`:${args[3]}: Connection refused`)]);
});

test("without --progress it tells the site's node, also that it has stopped", async () => {
  await site("UPLINK", "FORGET");
  const uplink = start(newLine().url, [], {}, "site");
  await until(async () => `${await site("INFO", "uplink")}`.includes("uplink_state:current"));
  await uplink.kill("SIGTERM");
  expect(await site("INFO", "uplink")).toContain("uplink_state:stopped");
});

test("an entry that is too long for one request to the centre arrives in parts", async () => {
  await centre("CONFIG", "SET", "proto-max-bulk-len", "1mb");
  ends.push(() => centre("CONFIG", "SET", "proto-max-bulk-len", "512mb"));
  await site("XADD", "r:huge", "*", "v", "x".repeat(1_200_000));
  await add("r:small", 3);
  const line = newLine();
  start(line.url);
  for (const key of ["r:small", "r:huge"]) await untilArrived(key);
  expect([line.connections, line.bytesUp < 1_250_000]).toEqual([1, true]);
});

test("--check fails for a centre that would refuse the data, and warns of one that evicts", async () => {
  const check = async (...args: string[]) => {
    const url = `redis://127.0.0.1:${servers[1]!.port}`;
    const run = await tool(
      "127.0.0.1:1",
      url,
      "--keys=r:*",
      `--prefix=${PREFIX}`,
      "--check",
      ...args,
    );
    return `${run.code} ${run.errors}`;
  };
  await centre("ACL", "SETUSER", "reader", "on", "nopass", ...RIGHTS.split(" "), "-xadd");
  expect(await check("--centre-user=reader")).toMatch(/^1 .*may not run XADD for plant7:r:1/);
  await centre("REPLICAOF", "127.0.0.1", freePort());
  expect(await check().finally(() => centre("REPLICAOF", "NO", "ONE"))).toMatch(/^1 .*READONLY/);
  await centre("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  ends.push(() => centre("CONFIG", "SET", "maxmemory-policy", "noeviction"));
  expect(await check()).toMatch(/^0 Warning: .*allkeys-lru/);
  expect(await centre("DBSIZE")).toBe(0);
});

test("a series that is replaced by a stream is forgotten", async () => {
  await site("TS.ADD", "r:1", 1, 1);
  await add("r:2", 1);
  const uplink = start(newLine().url);
  await uplink.untilReported({ state: "current", keys: 2, waiting: 0 });
  await site("DEL", "r:2");
  await site(
    "EVAL",
    "redis.call('DEL', KEYS[1]) redis.call('XADD', KEYS[1], '*', 'v', 1)",
    1,
    "r:1",
  );
  await centre("DEL", `${PREFIX}r:1`);
  await untilArrived("r:1");
  await uplink.untilReported({ state: "current", keys: 1, waiting: 0 });
});

test("it goes on when nobody reads its log", async () => {
  const words = [
    `127.0.0.1:${servers[0]!.port}`,
    newLine().url,
    "--keys=r:*",
    `--prefix=${PREFIX}`,
  ];
  const command = [...atollCommand(), "uplink", ...words, "--interval=20ms"];
  const child = Bun.spawn(command, { stdio: ["ignore", "ignore", "pipe"] });
  ends.push(() => child.kill("SIGKILL"));
  await child.stderr.cancel();
  await site("UPLINK", "FORGET");
  await until(async () => `${await site("INFO", "uplink")}`.includes("uplink_state:current"));
  await add("r:1", 1);
  await untilArrived("r:1");
});

test("a backlog is lost with its key, but not by a new name", async () => {
  const line = newLine();
  line.isDown = true;
  await add("r:today", 5);
  await add("r:doomed", 3);
  const uplink = start(line.url, ["--interval", "100ms"]);
  await uplink.untilReported({ state: "offline", waiting: 8 });
  await site("RENAME", "r:today", "r:yesterday");
  await site("DEL", "r:doomed");
  await uplink.untilReported({ keys: 1, waiting: 5, lost: 3 });
  line.isDown = false;
  await uplink.untilReported({ state: "current", waiting: 0, lost: 3, sent: 5 });
});

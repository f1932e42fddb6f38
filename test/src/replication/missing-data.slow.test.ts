/** A replica that cannot load or follow the data of its primary keeps what it has, waits, and says why. */
import { afterEach, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { encodeCommand } from "../../../src/resp/command.ts";
import { FakePrimary, imageOf, stringRecord } from "../../support/replication/fake-primary.ts";
import { field, type Peer } from "../../support/replication/pair.ts";
import { freePorts } from "../../support/run/ports.ts";
import { startServer, until } from "../../support/servers/server.ts";

let replica: Peer;
let primary: FakePrimary;
afterEach(async () => {
  primary.stop();
  await replica.server.signal("SIGKILL");
  await replica.server.stop();
});

const unknownType = "\x7f\x06secret\x01v";
/** A value of a module, which `rdb-load-unknown skip` can leave out. */
const moduleValue = "\x07\x01m\x81\0\0\0\0\0\0\x04\0\0";
const twice = stringRecord("k", "1").repeat(2);

/** Starts a server with one saved key, and a primary with these records. */
async function start(records: string, args: readonly string[] = [], preload?: string) {
  const port = freePorts(2);
  const server = await startServer({
    port,
    args: ["--http-port", String(port + 1), "--hide-user-data-from-log", "no", ...args],
    preload,
  });
  replica = { kind: "atoll", server, client: await server.connect() };
  await replica.client.must("SET", "old", "saved");
  await replica.client.must("SAVE");
  primary = await FakePrimary.start();
  primary.image = imageOf(records);
}

const follow = () => replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
const lack = () => field(replica, "replication", "replica_lacks_data");
const untilLacks = (text: string) => until(async () => (await lack()).includes(text));
const fileText = (name: string) => readFileSync(join(replica.server.directory, name), "latin1");
const untilUp = () =>
  until(async () => (await field(replica, "replication", "master_link_status")) === "up");

async function readiness(): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${replica.server.port + 1}/readyz`);
  return `${response.status} ${await response.text()}`;
}

for (const mode of ["disabled", "on-empty-db", "swapdb"]) {
  test(`data that does not load replaces nothing, with repl-diskless-load ${mode}`, async () => {
    await start(stringRecord("new", "1") + unknownType, ["--repl-diskless-load", mode]);
    const before = fileText("dump.rdb");
    // During a second attempt, the replica could reply with LOADING.
    primary.answersMax = 1;
    await follow();
    await untilLacks('Unknown RDB encoding type (key "secret"');
    expect(fileText("dump.rdb")).toBe(before);
    expect(await replica.client.must("KEYS", "*")).toEqual(["old"]);
    expect(await field(replica, "replication", "slave_priority")).toBe("0");
    expect(await readiness()).toMatch(/^503 lacks data: .*Unknown RDB encoding type \(type 127/);
    await replica.server.untilLogged("This replica lacks data and will not take over");
  });
}

test("the reason ends with the first synchronization that succeeds", async () => {
  await start(unknownType);
  await follow();
  await untilLacks("Unknown");
  primary.image = imageOf(stringRecord("new", "1"));
  await untilUp();
  expect([await lack(), await readiness()]).toEqual(["", "200 ok\n"]);
  expect(await replica.client.must("KEYS", "*")).toEqual(["new"]);
  expect(readdirSync(replica.server.directory)).toEqual(["dump.rdb"]);
});

test("after a load that fails although it was checked, no save replaces the old files", async () => {
  await start(twice, ["--appendonly", "yes"]);
  const before = fileText("dump.rdb");
  await follow();
  await untilLacks("duplicated key");
  await until(() => primary.requests.length === 2);
  expect(primary.requests[1]).toBe("? -1");
  expect(await field(replica, "persistence", "aof_rewrites")).toBe("0");
  expect(String(await replica.client.call("SAVE"))).toMatch(/ERR|LOADING/);
  expect(await replica.server.signal("SIGTERM")).toBe(0);
  expect(fileText("dump.rdb")).toBe(before);
  expect(fileText("appendonlydir/appendonly.aof.1.incr.aof")).toContain("saved");
});

test("a replica that is promoted after it has lost its data keeps a copy of its file", async () => {
  await start(twice);
  await follow();
  await untilLacks("duplicated key");
  await until(async () => (await replica.client.call("REPLICAOF", "NO", "ONE")) === "OK");
  await replica.client.must("SAVE");
  expect(fileText("dump.rdb.replaced")).toContain("saved");
  await replica.server.untilLogged("Becoming a master that lacks data");
});

const small = join(import.meta.dir, "small-capacity.ts");
const megabytes = (count: number): string =>
  Array.from({ length: count * 100 }, (_, at) => stringRecord(`k${at}`, "v".repeat(10_000))).join(
    "",
  );

test("data that is too large for the node is not loaded", async () => {
  await start(megabytes(5), [], small);
  await follow();
  await untilLacks("out of memory: it needs 4.");
  expect(await replica.client.must("KEYS", "*")).toEqual(["old"]);
});

for (const [name, oldKeys, preload] of [
  ["nearly fills the node", 300, small],
  ["is much larger than the old", 0, undefined],
] as const) {
  test(`when data that ${name} fails to load, the old data returns, also what was not saved`, async () => {
    await start(megabytes(3) + twice, ["--enable-debug-command", "yes"], preload);
    await replica.client.must("DEBUG", "POPULATE", oldKeys, "old", 10_000);
    await replica.client.must("SET", "old", "not saved");
    primary.answersMax = 1;
    await follow();
    await untilLacks("duplicated key");
    const values = () => replica.client.call("MGET", "old", "k0");
    await until(async () => Array.isArray(await values()));
    expect(await values()).toEqual(["not saved", null]);
  });
}

test("keys that were left out are missing while the link is up, and the file claims no history", async () => {
  await start(stringRecord("new", "1") + moduleValue, ["--rdb-load-unknown", "skip"]);
  await follow();
  await untilUp();
  expect(await readiness()).toStartWith("503 lacks data: 1 keys of types that are not available");
  await replica.client.must("SAVE");
  expect(fileText("dump.rdb")).not.toContain(primary.replid);
  const takeOver = await replica.client.call("PSYNC", primary.replid, 1, "FAILOVER");
  expect(String(takeOver)).toContain("This replica lacks data");
});

const getAck = ["REPLCONF", "GETACK", "*"];
for (const [name, commands] of Object.entries({
  "an unknown command": [["ARSET", "a", "0", "v"]],
  "an unknown option in a transaction": [
    ["MULTI"],
    ["SET", "b", "1"],
    ["SET", "a", "1", "NOSUCH", "0"],
    ["EXEC"],
  ],
  "an unknown command after an error that clients may cause": [
    ["LPUSH", "new", "1"],
    ["ARSET", "a"],
  ],
})) {
  test(`a writable replica does not acknowledge ${name}`, async () => {
    await start(stringRecord("new", "1"), ["--replica-read-only", "no"]);
    await follow();
    await untilUp();
    primary.imageSent = 0;
    primary.send(Buffer.concat([...commands, getAck].map(encodeCommand)).toString("latin1"));
    await until(() => primary.requests.length === 2);
    expect([primary.acknowledged, primary.requests[1]]).toEqual([0, "? -1"]);
    expect(await lack()).toMatch(/commands failed: ERR (unknown command 'ARSET'|syntax error)$/);
    // Programs count the failures by this text.
    await replica.server.untilLogged("will not take over");
    const lines = replica.server.log.match(/.*ERR (unknown|syntax)/g);
    expect(lines?.filter((line) => !line.includes("== CRITICAL =="))).toEqual([]);
  });
}

test("a replica keeps its file when its primary returns empty", async () => {
  await start(stringRecord("new", "precious"));
  await follow();
  await untilUp();
  primary.image = imageOf("");
  primary.sendLast("");
  await replica.server.untilLogged("dump.rdb will be replaced, and is kept as dump.rdb.replaced");
  expect(fileText("dump.rdb.replaced")).toContain("precious");
});

/** What ACL does beyond Redis 7.0, and together with the other parts of a server. */
import { expect, test } from "bun:test";
import type { Reply, RespClient } from "../../../support/clients/resp-client.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { infoFields, Shared } from "../../../support/servers/shared-server.ts";

const admin = new Shared({
  config: "rename-command CONFIG SETTINGS\nrepl-diskless-sync-delay 0\n",
});

async function logIn(rules: string): Promise<RespClient> {
  await admin.client.must("ACL", "SETUSER", "ann", "reset", "on", ">secret", ...rules.split(" "));
  await admin.call("ACL", "LOG", "RESET");
  const client = await admin.server.connect();
  await client.must("AUTH", "ann", "secret");
  return client;
}

async function logged(field: string): Promise<(Reply | undefined)[]> {
  const entries = (await admin.call("ACL", "LOG", 1000)) as Reply[][];
  return entries.map((entry) => entry[entry.indexOf(field) + 1]);
}

test("rules about commands are shown as they were given, without those that later ones replace", async () => {
  await logIn("-del +@read +config|get -keys +GET -config +keys +select|0");
  expect(await admin.call("ACL", "GETUSER", "ann")).toContain(
    "-@all +@read +get -config +keys +select|0",
  );
});

test("rules use the original name of a renamed command, whose HELP still works", async () => {
  const ann = await logIn("+config|help");
  expect(await ann.call("SETTINGS", "HELP")).toBeArray();
  expect(await ann.rawCall("SETTINGS", "GET", "hz")).toStartWith("-NOPERM");
});

test("a blocked client that has lost its key gets an error, and the next one the element", async () => {
  const blocked = (count: string) =>
    until(async () => (await admin.info("clients")).get("blocked_clients") === count);
  const first = (await logIn("+@all ~queue")).rawCall("BLPOP", "queue", 0);
  await blocked("1");
  const second = (await admin.server.connect()).call("BLPOP", "queue", 0);
  await blocked("2");
  await admin.call("ACL", "SETUSER", "ann", "resetkeys");
  await admin.call("RPUSH", "queue", "job");
  expect(await first).toStartWith("-NOPERM");
  expect(await second).toEqual(["queue", "job"]);
  expect(await logged("username")).toEqual(["ann"]);
});

test.each([
  "GEORADIUS mine 0 0 1 km STORE mine STORE other",
  "SORT mine STORE mine STORE other",
  "XREADGROUP GROUP streams mine STREAMS other >",
  "ZUNIONSTORE other 1 mine",
  "PFMERGE other",
  "MEMORY USAGE other",
  "HEXPIRE other 1 FIELDS 1 a",
])("%s cannot hide its key", async (line) => {
  expect(await (await logIn("+@all ~mine")).rawCall(...line.split(" "))).toStartWith("-NOPERM");
  expect(await logged("object")).toEqual(["other"]);
});

test("a pipeline changes its user between two commands", async () => {
  const client = await logIn("+ping");
  const replies = await client.pipeline([
    ["GET", "a"],
    ["RESET"],
    ["GET", "a"],
    ["AUTH", "ann", "secret"],
    ["GET", "a"],
  ]);
  expect(replies.map((reply) => reply instanceof Error)).toEqual([true, false, false, false, true]);
  expect(await logged("count")).toEqual([2]);
});

test("a transaction that removes its own user runs nothing more", async () => {
  const ann = await logIn("+@all ~mine");
  ann.send("MULTI\r\nACL DELUSER ann\r\nSET mine 1\r\nEXEC\r\nSET other 1\r\n");
  await ann.untilClosed();
  expect(await admin.call("EXISTS", "mine", "other")).toBe(0);
});

test("ACL LOG has entry IDs and bounds; INFO counts the denials", async () => {
  const ann = await logIn("+get");
  await admin.call("SETTINGS", "SET", "acllog-max-len", 2);
  await admin.call("SETTINGS", "RESETSTAT");
  await ann.pipeline(["a", "b", "x".repeat(100_000), "b"].map((key) => ["GET", key]));
  expect(await logged("object")).toEqual(["b", "x".repeat(4096)]);
  const [repeated, newer] = await logged("entry-id");
  expect(newer).toBe(Number(repeated) + 1);
  expect((await admin.info("stats")).get("acl_access_denied_key")).toBe("4");
});

test("the slow log shows no passwords; GENPASS has the length that is asked for", async () => {
  await admin.call("SETTINGS", "SET", "slowlog-log-slower-than", 0);
  await logIn("+ping");
  await admin.call("HELLO", 2, "SETNAME", "auth", "AUTH", "nobody", "secret");
  expect(String(await admin.call("SLOWLOG", "GET"))).toContain("SETUSER,(redacted)");
  expect(String(await admin.call("SLOWLOG", "GET"))).not.toContain("secret");
  expect(await admin.call("ACL", "GENPASS")).toMatch(/^[0-9a-f]{64}$/);
  expect(await admin.call("ACL", "GENPASS", 5)).toMatch(/^[0-9a-f]{2}$/);
});

test("changed and removed users leave no memory behind", async () => {
  const used = async () => Number((await admin.info("memory")).get("used_memory"));
  const before = await used();
  const change = ["ACL", "SETUSER", "bob", `~${"x".repeat(10_000)}`];
  for (let round = 0; round < 100; round++) {
    await admin.client.pipeline([change, change, ["ACL", "DELUSER", "bob"]]);
  }
  expect((await used()) - before).toBeLessThan(100_000);
});

test("a replica needs three commands; its own rules apply neither to its primary nor to its files", async () => {
  await logIn("+psync +replconf +ping");
  const replica = await startServer({
    config: `replicaof 127.0.0.1 ${admin.server.port}
      masteruser ann
      masterauth secret
      appendonly yes
      enable-debug-command yes
      user default on nopass +info +get +debug %R~*`,
  });
  try {
    const client = await replica.connect();
    await until(async () => {
      const info = infoFields(String(await client.call("INFO")));
      const isRewritten = ["in_progress", "scheduled"].every(
        (it) => info.get(`aof_rewrite_${it}`) === "0",
      );
      return info.get("master_link_status") === "up" && isRewritten;
    }, 20_000);
    await admin.client.pipeline([["MULTI"], ["SET", "copied", "1"], ["INCR", "copied"], ["EXEC"]]);
    await until(async () => (await client.call("GET", "copied")) === "2");
    expect(await admin.call("CLIENT", "LIST", "TYPE", "replica")).toContain("user=ann");
    await client.must("DEBUG", "LOADAOF");
    expect(await client.call("GET", "copied")).toBe("2");
  } finally {
    await replica.stop();
  }
});

test("a client that has not logged in and does not read its replies is closed", async () => {
  const server = await startServer({ args: ["--requirepass", "secret"] });
  try {
    const client = await server.connect();
    client.pause();
    client.send("PING\r\n".repeat(1_000_000));
    await server.untilLogged("overcoming of output buffer limits", 30_000);
    client.close();
  } finally {
    await server.stop();
  }
});

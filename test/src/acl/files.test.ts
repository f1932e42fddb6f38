/** Users in redis.conf and in an ACL file. */

import { afterEach, beforeEach, expect, test } from "bun:test";
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { aclFileLines, parseAclFile, parseUserLine, userLine } from "../../../src/acl/files.ts";
import { describeUser, newUser, withRules } from "../../../src/acl/user.ts";
import { Prng } from "../../../src/base/prng.ts";
import { quote, splitArguments } from "../../../src/config/quoting.ts";
import { commandRule, nameRule } from "../../compat/differential/acl.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { spawnServer, startServer, type TestServer } from "../../support/servers/server.ts";

let directory = "";
const servers: TestServer[] = [];
const path = (name: string): string => join(directory, name);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-acl-"));
});
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.stop()));
  rmSync(directory, { recursive: true });
});

async function start(config: string | Uint8Array, real = false) {
  const server = await startServer({ directory, config, real });
  servers.push(server);
  return { server, client: await server.connect() };
}

test("every user that is written loads as the same user, seed 1", () => {
  const prng = new Prng(1);
  const odd = ['~a"b', "~it's", "&a)", "~(", "%RW~*", "%W~*", "~\\", "+select|)", "~#"];
  const rules = () =>
    Array.from({ length: prng.below(6) }, () =>
      prng.pick([nameRule(prng), commandRule(prng), prng.pick(odd)]),
    );
  for (let round = 0; round < effort(400, orSoak(800, 2000)); round++) {
    const words = [">x", ...rules(), `(${rules().map(quote).join(" ")})`];
    const user = withRules(newUser("resetchannels"), words, "resetchannels");
    if (!user.ok) continue;
    const name = prng.pick(["ann", "", "o'neil", "\xe4"]);
    const lines = aclFileLines(new Map([[name, user.value]]));
    const file = parseAclFile("users.acl", lines.join("\n"), "allchannels");
    expect(file.ok ? aclFileLines(file.value) : file.error).toEqual(lines);
    const line = parseUserLine(splitArguments(userLine(name, user.value)) ?? [], "allchannels");
    expect(line.ok && describeUser(line.value)).toBe(describeUser(user.value));
  }
});

test.each([
  ["user ann on +nosuch", "", "Error in user declaration '+nosuch': Unknown command"],
  ["user ann on\nuser ann off", "", "Duplicate user found"],
  ["user ann &a\nacl-pubsub-default allchannels", "", "Error loading ACL rule '&a'"],
  ["user ann on\naclfile users.acl", "", "Remove one of the two"],
  ["aclfile missing.acl", "", "opening file 'missing.acl': No such file or directory"],
  ["aclfile users.acl", "user ann on\nuser bob secret", "users.acl:2: Syntax error"],
  ["requirepass secret\nuser default on nopass ~* +@all", "", "clients need no password"],
])("%j stops the start", async (config, users, message) => {
  writeFileSync(path("users.acl"), users);
  const server = await spawnServer({ directory, config });
  servers.push(server);
  await server.untilLogged(message, 20_000);
  expect(await server.process.exited).toBe(1);
});

test("'user default off' keeps anonymous clients out, also after CONFIG REWRITE", async () => {
  const first = await start("user default off\nuser ann on >secret ~* +@all\n");
  expect(await first.client.rawCall("GET", "a")).toStartWith("-NOAUTH");
  await first.client.must("AUTH", "ann", "secret");
  await first.client.must("ACL", "SETUSER", "bob", "on", ">x", "(+get", "~b*)");
  await first.client.must("CONFIG", "REWRITE");
  const second = await start(readFileSync(path("redis.conf")));
  expect(await second.client.rawCall("GET", "a")).toStartWith("-NOAUTH");
  await second.client.must("AUTH", "ann", "secret");
  expect(await second.client.must("ACL", "LIST")).toEqual(await first.client.must("ACL", "LIST"));
});

test("CONFIG REWRITE leaves requirepass in charge, unless ACL has switched it off", async () => {
  const { client } = await start("requirepass secret\n");
  await client.must("AUTH", "secret");
  await client.must("CONFIG", "REWRITE");
  expect(readFileSync(path("redis.conf"), "latin1")).not.toContain("user default");
  await client.must("ACL", "SETUSER", "default", "nopass", "-keys");
  await client.must("CONFIG", "REWRITE");
  const second = await start(readFileSync(path("redis.conf")));
  expect(await second.client.rawCall("KEYS", "*")).toStartWith("-NOPERM");
});

test("users of an included file survive CONFIG REWRITE: unchanged, changed or deleted", async () => {
  const lines = ["ann", "bob", "eve"].map((name) => `user ${name} on >old\n`);
  writeFileSync(path("users.conf"), lines.join(""));
  const first = await start("include users.conf\n");
  await first.client.must("ACL", "SETUSER", "bob", ">other");
  await first.client.must("ACL", "DELUSER", "eve");
  await first.client.must("CONFIG", "REWRITE");
  writeFileSync(path("users.conf"), lines.join("").replace("old", "edited"));
  const { client } = await start(readFileSync(path("redis.conf")));
  await client.must("AUTH", "ann", "edited");
  await client.must("AUTH", "bob", "other");
  expect(await client.rawCall("AUTH", "eve", "old")).toStartWith("-WRONGPASS");
});

test("ACL LOAD by a user that it removes, on a replica, keeps the link to the primary", async () => {
  writeFileSync(path("users.acl"), "user ann on nopass +@all\n");
  const primary = await start("repl-diskless-sync-delay 0\n");
  const { server, client } = await start(
    `aclfile users.acl\nreplicaof 127.0.0.1 ${primary.server.port}`,
  );
  await server.untilLogged("Finished with success", 20_000);
  await client.must("AUTH", "ann", "x");
  writeFileSync(path("users.acl"), "");
  await client.must("ACL", "LOAD");
  await client.untilClosed();
  expect(await (await server.connect()).call("CLIENT", "LIST")).toContain("user=(superuser)");
});

test("an ACL file without the default user does not switch requirepass off", async () => {
  writeFileSync(path("users.acl"), "# Our users\r\n\r\nuser ann on >x +@all\r\n");
  const { client } = await start("aclfile users.acl\nrequirepass secret\n");
  expect(await client.rawCall("PING")).toStartWith("-NOAUTH");
  await client.must("AUTH", "secret");
  expect(await client.must("ACL", "USERS")).toEqual(["ann", "default"]);
});

test("ACL LOAD changes everything or nothing; ACL SAVE keeps the file private", async () => {
  writeFileSync(path("users.acl"), "user ann on nopass +ping\n");
  chmodSync(path("users.acl"), 0o600);
  const { server, client } = await start("aclfile users.acl\n");
  const ann = await server.connect();
  const listener = await server.connect();
  await ann.must("AUTH", "ann", "x");
  await listener.must("SUBSCRIBE", "news");
  writeFileSync(path("users.acl"), "user bob on\nuser bob off\nann\n");
  expect(await client.rawCall("ACL", "LOAD")).toMatch(/Duplicate user 'bob'.*users.acl:3 should/);
  expect(await ann.call("PING")).toBe("PONG");
  writeFileSync(path("users.acl"), "user bob on\nuser default on nopass +acl\n");
  await client.must("ACL", "LOAD");
  await Promise.all([ann.untilClosed(), listener.untilClosed()]);
  expect(await client.rawCall("PING")).toStartWith("-NOPERM");
  await client.must("ACL", "SAVE");
  expect(statSync(path("users.acl")).mode & 0o777).toBe(0o600);
});

test.each([
  [0o644, 0o600],
  [0o640, 0o640],
])("ACL SAVE and CONFIG REWRITE change the mode %o to %o", async (before, after) => {
  writeFileSync(path("users.acl"), "");
  const { client } = await start("aclfile users.acl\n");
  const [, configFile] = /^config_file:(\S+)/m.exec(await client.must("INFO", "server"));
  const files = [path("users.acl"), configFile];
  for (const file of files) chmodSync(file, before);
  await client.must("ACL", "SAVE");
  await client.must("CONFIG", "REWRITE");
  expect(files.map((file) => statSync(file).mode & 0o777)).toEqual([after, after]);
});

testWithRedis("ACL files cross between Atoll and redis-server", async () => {
  writeFileSync(path("users.acl"), "");
  const ours = (await start("aclfile users.acl\n")).client;
  const theirs = (await start("aclfile users.acl\n", true)).client;
  const rules = "on >x ~a* %R~b* &c +@read -@hash +config|get (+set ~d)".split(" ");
  for (const [name, writer, reader] of [
    ["ann", ours, theirs],
    ["bob", theirs, ours],
  ] as const) {
    await writer.must("ACL", "SETUSER", name, ...rules);
    await writer.must("ACL", "SAVE");
    await reader.must("ACL", "LOAD");
    const asked = ["GET b", "SET d 1", "CONFIG GET x", "SET a 1", "HGET a b", "GET d"];
    const replies = await reader.pipeline(
      asked.map((line) => ["ACL", "DRYRUN", name, ...line.split(" ")]),
    );
    expect(replies.map((reply) => reply === "OK")).toEqual([true, true, true, false, false, false]);
  }
});

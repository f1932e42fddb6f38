/** ACL rules for databases. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer } from "../../../support/servers/server.ts";

const denied = "-NOPERM No permissions to access database\r\n";

/** Returns an administrator, and a client of the user `ann`, who has all rights that the rules leave. */
function withAnn(rules: string) {
  const node = wholeNode();
  const admin = linkClient(node).say;
  const ann = linkClient(node).say;
  expect(admin(`ACL SETUSER ann on nopass ~* &* +@all ${rules}`)).toBe("+OK\r\n");
  ann("AUTH ann x");
  return { admin, ann };
}

test("a client in a forbidden database can use no data until it selects another", () => {
  const { admin, ann } = withAnn("db=1,2");
  admin("SET k secret");
  const lines = "GET k,KEYS *,SCAN 0,DBSIZE,RANDOMKEY,FLUSHDB,WATCH k,MEMORY USAGE k,EVAL x 0";
  // Valkey 9.1 lets MOVE and COPY take a key out of a forbidden database.
  for (const line of [...lines.split(","), "MOVE k 1", "COPY k k DB 1", "SWAPDB 0 1"]) {
    expect(ann(line), line).toBe(denied);
  }
  expect(ann("PING\r\nPUBLISH a b\r\nSELECT 1\r\nGET k")).toBe("+PONG\r\n:0\r\n+OK\r\n$-1\r\n");
  expect(ann("COPY a b DB 2 REPLACE DB 0")).toBe(denied);
  expect(ann("COPY a db\r\nRESET\r\nAUTH ann x\r\nGET k")).toBe(`:0\r\n+RESET\r\n+OK\r\n${denied}`);
  expect(admin("INFO stats")).toContain("acl_access_denied_db:14\r");
});

test("FLUSHALL needs every database", () => {
  const { admin, ann } = withAnn(`db=${[...Array(15).keys()]}`);
  expect(ann("FLUSHALL")).toBe(denied);
  admin(`ACL SETUSER ann db=${[...Array(16).keys()]}`);
  expect(ann("FLUSHALL")).toBe("+OK\r\n");
});

test("a script is checked in the database that it has selected", () => {
  const { ann } = withAnn('db=0 "(db=1 ~* +select +get)"');
  const inOne = (code: string) => ann(`EVAL "redis.call('SELECT', 1) return ${code}" 0`);
  expect(inOne("redis.call('GET', 'k')")).toBe("$-1\r\n");
  expect(inOne("redis.call('SET', 'k', 1)")).toStartWith("-ERR ACL failure in script: User ann");
  expect(inOne("redis.call('SELECT', 2)")).toContain("No permissions to access database");
  expect(inOne("redis.acl_check_cmd('SET', 'k', 1)")).toBe("$-1\r\n");
  expect(ann(`EVAL "return redis.acl_check_cmd('SET', 'k', 1)" 0`)).toBe(":1\r\n");
});

test("a blocked client that has lost its database gets no element", () => {
  const { admin, ann } = withAnn("db=0");
  ann("BLPOP list 0");
  admin("ACL SETUSER ann db=1\r\nRPUSH list a");
  expect(ann()).toBe(denied);
  expect(admin("LLEN list")).toBe(":1\r\n");
});

test("the rules are written to files, and only for users that have them", async () => {
  const ann =
    "user ann on nopass ~* resetchannels db=1,2 +@all (resetchannels resetdbs -@all +get)";
  const bob = "user bob off resetchannels -@all";
  const config = `${ann.replace("1,2", "2,1,2")}\nuser bob db=1 alldbs\n`;
  const server = await startServer({ config });
  const file = join(server.directory, "users.acl");
  writeFileSync(file, config);
  const other = await startServer({ args: ["--aclfile", file] });
  try {
    const client = await server.connect();
    const otherClient = await other.connect();
    await client.must("CONFIG", "REWRITE");
    await otherClient.must("ACL", "SAVE");
    const [, path = ""] = /config_file:(.*)\r/.exec(String(await client.must("INFO"))) ?? [];
    for (const each of [path, file])
      expect(readFileSync(each, "latin1")).toContain(`${ann}\n${bob}\n`);
    await otherClient.must("ACL", "LOAD");
    await otherClient.must("AUTH", "ann", "x");
    expect(await otherClient.rawCall("GET", "k")).toBe(denied);
  } finally {
    await Promise.all([other.stop(), server.stop()]);
  }
});

const conversation = [
  ..."db= db=1, db=,1 db=a db=-1 db=2147483648 db=2147483647 db=+01 resetdbs"
    .split(" ")
    .map((rule) => `ACL SETUSER u ${rule}`),
  "ACL GETUSER u;ACL SETUSER u reset on nopass ~* &* +@all -strlen db=5 DB=2,1 (db=3 +get +select ~a*) (+ping)",
  "ACL GETUSER u;ACL DRYRUN u SELECT 0;ACL DRYRUN u SELECT 99;ACL DRYRUN u SELECT 3",
  "ACL SETUSER u clearselectors;ACL DRYRUN u GET a;ACL DRYRUN u STRLEN a;ACL DRYRUN u FLUSHALL",
  "ACL DRYRUN u SWAPDB 1 3;ACL DRYRUN u MOVE a 3;SELECT 1;ACL DRYRUN u GET a;SELECT 0",
  "AUTH u x;GET a;STRLEN a;SELECT 3;SELECT 99;SWAPDB 1 2;SWAPDB 1 3;FUNCTION FLUSH",
  "MULTI;GET a;EXEC;MULTI;SELECT 3;EXEC;MULTI;SELECT 99;GET a;DISCARD",
  "MULTI;SELECT 1;SET a 1;MOVE a 2;EXEC;MOVE a 3;FLUSHALL;FLUSHDB",
  "MULTI;SELECT 2;ACL SETUSER u db=1;GET a;SELECT 2;EXEC;GET a",
].flatMap((lines) => lines.split(";"));

async function converse(client: RespClient): Promise<string[]> {
  const replies: string[] = [];
  for (const line of conversation)
    replies.push(`${line}: ${await client.rawCall(...line.split(" "))}`);
  const log = (await client.must("ACL", "LOG", 100)) as unknown[][];
  return [...replies, ...log.map((entry) => String(entry.slice(0, 10)))];
}

testWithLater(["valkey9"], "replies and ACL LOG are those of Valkey", async () => {
  const servers = await Promise.all([startServer(), startServer({ real: "valkey9" })]);
  try {
    const [ours, theirs] = await Promise.all(
      servers.map(async (each) => converse(await each.connect())),
    );
    // Valkey gives each user a flag.
    const asOurs = (text: string) =>
      text.replace("*2\r\n$3\r\noff\r\n$16\r\nsanitize-payload", "*1\r\n$3\r\noff");
    expect(ours).toEqual(theirs!.map(asOurs));
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
});

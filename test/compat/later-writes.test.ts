/** Replicas of Redis 7.0, Redis 8.8 and Valkey 9.1 follow the writes that only some of these servers know. */
import { expect, test } from "bun:test";
import { RespClient } from "../support/clients/resp-client.ts";
import { describeWithLater, laterServers } from "../support/servers/later-servers.ts";
import { asOracle, describeWithRedis } from "../support/servers/oracle.ts";
import { startServer, until } from "../support/servers/server.ts";

const writes = [
  "MSETEX 4 a foo b bar c quux gone 1 EX 1000",
  "SET a food IFEQ foo KEEPTTL",
  "DELEX gone",
  "INCREX n BYFLOAT 9 UBOUND 2.5 SATURATE EX 1000",
  "BITOP DIFF diff a b c",
  "BITOP ONE one a b c",
  "HSETEX h NX FIELDS 3 f 1 g 2 gone 3",
  "HGETDEL h FIELDS 1 gone",
  "GEOADD places 1 1 near 9 9 far",
  "GEOSEARCHSTORE inside places BYPOLYGON 3 0 0 5 0 2 5",
  "ZUNIONSTORE counts 2 places inside AGGREGATE COUNT",
  "XADD s 9-0 f v",
  "XDEL s 9-0",
  "XSETID s 2-0",
  "XADD s 3-0 f v",
];
const reads = [
  "DBSIZE",
  "MGET a b c n diff one",
  "PEXPIRETIME a",
  "PEXPIRETIME n",
  "HMGET h f g gone",
  "ZRANGE inside 0 -1",
  "ZRANGE counts 0 -1 WITHSCORES",
  "XRANGE s - +",
];
const fieldWrites = ["HGETEX h EX 1000 FIELDS 2 f g", "HGETEX h PERSIST FIELDS 1 g"];
const fieldReads = ["HPEXPIRETIME h FIELDS 2 f g"];

function callAll(client: RespClient, lines: readonly string[]): Promise<unknown[]> {
  return Promise.all(lines.map((line) => client.must(...line.split(" "))));
}

async function expectFollowed(real: true | (typeof laterServers)[number]): Promise<void> {
  // Only the old version accepts the XSETID.
  const primary = await startServer({ args: ["--repl-diskless-sync-delay", "0", ...asOracle] });
  const replica = await startServer({
    real,
    args: ["--replicaof", "127.0.0.1", String(primary.port)],
  });
  const writer = await RespClient.connect({ port: primary.port });
  const reader = await RespClient.connect({ port: replica.port });
  try {
    await until(async () => String(await reader.must("INFO")).includes("master_link_status:up"));
    await callAll(writer, real === true ? writes : [...writes, ...fieldWrites]);
    // Not every server that has expiring fields announces that.
    if (real !== true) await writer.must("CONFIG", "SET", "replica-assume-compatible", "yes");
    await writer.must("WAIT", 1, 0);
    const lines = real === true ? reads : [...reads, ...fieldReads];
    expect(await callAll(reader, lines)).toEqual(await callAll(writer, lines));
    expect(String(await reader.must("INFO"))).toContain("unexpected_error_replies:0");
  } finally {
    writer.close();
    reader.close();
    await Promise.all([replica.stop(), primary.stop()]);
  }
}

describeWithRedis("a replica of Redis 7.0", () => {
  test("follows the later writes", () => expectFollowed(true));
});

describeWithLater(laterServers, "a replica of a later version", () => {
  for (const server of laterServers)
    test(`follows them, too: ${server}`, () => expectFollowed(server));
});

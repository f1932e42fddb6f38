/** SAVE, BGSAVE and LASTSAVE compared with redis-server: while something else saves, in transactions, after failures. */
import { afterEach, expect } from "bun:test";
import { mkdirSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

let servers: TestServer[] = [];
afterEach(async () => {
  await Promise.all(servers.map((server) => server.signal("SIGKILL")));
  await Promise.all(servers.map((server) => server.stop()));
  servers = [];
});

/** Runs `session` with both servers, and expects that it returns the same. */
async function expectSame(
  session: (client: RespClient, server: TestServer) => Promise<unknown>,
): Promise<void> {
  const args = ["--enable-debug-command", "yes"];
  servers = await Promise.all([startServer({ args }), startServer({ args, real: true })]);
  const run = async (server: TestServer): Promise<unknown> =>
    session(await server.connect(), server);
  const [atoll, redis] = await Promise.all(servers.map(run));
  expect(atoll).toEqual(redis);
}

async function replies(client: RespClient, ...lines: readonly string[]): Promise<string[]> {
  const all: string[] = [];
  for (const line of lines) {
    all.push(`${line}: ${shown(await client.call(...line.split(" ")))}`);
  }
  return all;
}

function shown(reply: unknown): string {
  return reply instanceof Error ? String(reply) : JSON.stringify(reply);
}

/** Sends the lines in one write, so that a rewrite which one of them starts is still running for the next. */
async function repliesAtOnce(client: RespClient, ...lines: readonly string[]): Promise<string[]> {
  const all = await client.pipeline(lines.map((line) => line.split(" ")));
  return all.map((reply, at) => `${lines[at]}: ${shown(reply)}`);
}

async function persistence(client: RespClient): Promise<Map<string, string>> {
  return infoFields(String(await client.must("INFO", "persistence")));
}

async function untilField(client: RespClient, name: string, value: string): Promise<void> {
  await until(async () => (await persistence(client)).get(name) === value);
}

const facts = ["rdb_last_bgsave_status", "rdb_changes_since_last_save", "rdb_saves"];

async function saveFacts(client: RespClient): Promise<(string | undefined)[]> {
  const fields = await persistence(client);
  return facts.map((name) => fields.get(name));
}

testWithRedis("during a BGSAVE and in transactions", async () => {
  await expectSame(async (client) => [
    ...(await replies(client, "DEBUG POPULATE 100", "CONFIG SET rdb-key-save-delay 10000000")),
    ...(await replies(client, "BGSAVE nonsense", "BGSAVE SCHEDULE now", "BGSAVE")),
    ...(await replies(client, "SAVE", "BGSAVE", "BGSAVE SCHEDULE", "MULTI", "BGSAVE", "EXEC")),
    ...(await replies(client, "MULTI", "SAVE", "EXEC", "SHUTDOWN SAVE NOW x")),
  ]);
});

testWithRedis("during a rewrite of the append-only file", async () => {
  await expectSame(async (client) => {
    const during = [
      ...(await replies(client, "DEBUG POPULATE 10", "CONFIG SET rdb-key-save-delay 50000")),
      ...(await repliesAtOnce(client, "BGREWRITEAOF", "BGSAVE")),
      ...(await replies(client, "CONFIG SET rdb-key-save-delay 0", "SET a 1", "SAVE")),
    ];
    const saved = await saveFacts(client);
    await untilField(client, "aof_rewrite_in_progress", "0");
    const scheduled = await repliesAtOnce(
      client,
      ...["CONFIG SET rdb-key-save-delay 50000", "BGREWRITEAOF", "SET b 1", "BGSAVE SCHEDULE"],
    );
    await untilField(client, "rdb_saves", "2");
    await untilField(client, "rdb_bgsave_in_progress", "0");
    return [during, saved, scheduled[3], await saveFacts(client)];
  });
});

testWithRedis("a save that cannot create its file, and stop-writes-on-bgsave-error", async () => {
  await expectSame(async (client, server) => {
    const file = join(server.directory, "dump.rdb");
    const began = await replies(client, "SET a 1", "DEBUG POPULATE 3");
    const set = await client.call("CONFIG", "SET", "save", "3600 1000");
    // A directory of this name cannot be replaced by a file. This fails for root, too.
    mkdirSync(join(file, "full"), { recursive: true });
    const first = await client.call("BGSAVE");
    await untilField(client, "rdb_last_bgsave_status", "err");
    const failed = await replies(
      client,
      ...["GET a", "SET a 2", "DEL none", "PUBLISH a b", "SAVE", "MULTI", "SET a 3", "EXEC"],
      ...["CONFIG SET stop-writes-on-bgsave-error no", "SET a 4"],
      ...["CONFIG SET stop-writes-on-bgsave-error yes", "SET a 5"],
    );
    const during = await saveFacts(client);
    rmdirSync(join(file, "full"));
    rmdirSync(file);
    const recovered = await replies(client, "SAVE", "SET a 6");
    const files = readdirSync(server.directory);
    return [began, set, first, failed, during, recovered, await saveFacts(client), files];
  });
});

testWithRedis("BGREWRITEAOF in a transaction", async () => {
  await expectSame(async (client) => {
    const lines = ["MULTI", "SET a 1", "BGREWRITEAOF", "SET b 1", "EXEC"];
    const all = await replies(client, ...lines);
    await untilField(client, "aof_rewrites", "1");
    return all;
  });
});

testWithRedis("LASTSAVE and save points", async () => {
  await expectSame(async (client) => {
    const before = Number(await client.call("LASTSAVE"));
    const isStart =
      before >= Math.floor(performance.timeOrigin / 1000) && before <= Date.now() / 1000;
    await client.must("CONFIG", "SET", "save", "1 3");
    const few = await replies(client, "SET a 1", "SET a 2", "SET a 2");
    await untilField(client, "rdb_saves", "1");
    await untilField(client, "rdb_changes_since_last_save", "0");
    const after = Number(await client.call("LASTSAVE"));
    return [isStart, few, after > before, await saveFacts(client)];
  });
});

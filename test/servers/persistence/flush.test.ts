/** FLUSHALL and the RDB file: flushed data must not return at the next start. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { infoFields } from "../../support/servers/shared-server.ts";

async function field(client: RespClient, name: string): Promise<string> {
  return infoFields(String(await client.must("INFO", "persistence"))).get(name) ?? "";
}

async function fileOf(client: RespClient): Promise<string> {
  const [, directory] = (await client.must("CONFIG", "GET", "dir")) as string[];
  return join(directory as string, "dump.rdb");
}

/** Loads the RDB file and returns its number of keys. */
async function keysInFile(client: RespClient): Promise<number> {
  await client.must("DEBUG", "RELOAD", "NOSAVE");
  return Number(await client.must("DBSIZE"));
}

async function withServer(
  save: string,
  body: (client: RespClient, server: TestServer) => Promise<void>,
): Promise<void> {
  const args = ["--enable-debug-command", "yes", "--save", save];
  const server = await startServer({ args });
  try {
    await body(await server.connect(), server);
  } finally {
    await server.stop();
  }
}

test("FLUSHALL with save points also empties the file and resets the number of changes", () =>
  withServer("3600 1", async (client) => {
    await client.must("SET", "a", "1");
    await client.must("SAVE");
    await client.must("SET", "b", "2");
    await client.must("FLUSHALL");
    await until(async () => (await field(client, "rdb_changes_since_last_save")) === "0");
    expect(await keysInFile(client)).toBe(0);
  }));

test("the file is emptied before FLUSHALL replies", () =>
  withServer("3600 1", async (client) => {
    const file = await fileOf(client);
    for (let round = 0; round < 10; round++) {
      await client.must("SET", "flushed-key", "1");
      await client.must("SAVE");
      await client.must("FLUSHALL");
      expect(readFileSync(file, "latin1")).not.toContain("flushed-key");
    }
  }));

test("FLUSHALL without save points keeps the file, as in Redis", () =>
  withServer("", async (client) => {
    await client.must("SET", "a", "1");
    await client.must("SAVE");
    await client.must("FLUSHALL", "ASYNC");
    expect(await keysInFile(client)).toBe(1);
  }));

test("FLUSHALL stops a background save of the deleted data", () =>
  withServer("", async (client, server) => {
    await client.must("DEBUG", "POPULATE", 300_000);
    // In one turn, so the save has only just begun when the data is deleted.
    client.send("BGSAVE\r\nFLUSHALL\r\n");
    expect([await client.next(), await client.next()]).toEqual(["Background saving started", "OK"]);
    await server.untilLogged("Background saving stopped: its data was deleted");
    expect(await field(client, "rdb_last_bgsave_status")).toBe("ok");
    expect(existsSync(await fileOf(client))).toBe(false);
    await client.must("SET", "a", "1");
    await client.must("SAVE");
    expect(await keysInFile(client)).toBe(1);
  }));

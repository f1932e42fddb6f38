/** BGSAVE with its options, and the directives that make saving and loading slow. */
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

let server: TestServer;
afterEach(() => server.stop());

async function start(...args: string[]): Promise<RespClient> {
  server = await startServer({ args: ["--enable-debug-command", "yes", ...args] });
  return server.connect();
}

async function persistence(client: RespClient): Promise<Map<string, string>> {
  return infoFields(String(await client.must("INFO", "persistence")));
}

/** Starts a save that will not end by itself during a test, and waits until it has saved a key. */
async function saveSlowly(client: RespClient): Promise<void> {
  await client.must("DEBUG", "POPULATE", 100);
  await client.must("CONFIG", "SET", "rdb-key-save-delay", 10_000_000);
  expect(await client.must("BGSAVE")).toBe("Background saving started");
  await until(async () => (await persistence(client)).get("current_save_keys_processed") === "1");
}

test("BGSAVE CANCEL stops a save and deletes its file", async () => {
  const client = await start("--save", "");
  await saveSlowly(client);
  const during = await persistence(client);
  expect(during.get("current_save_keys_total")).toBe("100");
  expect(during.get("current_fork_perc")).toBe("1.00");
  expect(String(await client.call("BGSAVE"))).toContain("Background save already in progress");
  expect(await client.must("BGSAVE", "CANCEL")).toBe("Background saving cancelled");
  const after = await persistence(client);
  expect(after.get("rdb_bgsave_in_progress")).toBe("0");
  expect(after.get("rdb_last_bgsave_status")).toBe("ok");
  expect(readdirSync(server.directory).filter((name) => name.endsWith(".rdb"))).toEqual([]);
  const nothing = "ERR Background saving is currently not in progress or scheduled";
  expect(String(await client.call("BGSAVE", "CANCEL"))).toContain(nothing);
  expect(String(await client.call("BGSAVE", ""))).toContain("syntax error");
});

test("BGSAVE in a transaction is scheduled, so that the file has all of the transaction", async () => {
  const client = await start("--save", "");
  await client.must("MULTI");
  for (const command of [["SET", "a", "1"], ["BGSAVE"], ["SET", "b", "1"]]) {
    await client.must(...command);
  }
  expect(await client.must("EXEC")).toEqual(["OK", "Background saving scheduled", "OK"]);
  await until(async () => (await persistence(client)).get("rdb_saves") === "1");
  await until(async () => (await persistence(client)).get("rdb_bgsave_in_progress") === "0");
  await client.must("DEBUG", "RELOAD", "NOSAVE");
  expect(await client.must("DBSIZE")).toBe(2);
});

test("BGSAVE SCHEDULE waits for the end of a rewrite of the append-only file", async () => {
  const client = await start("--save", "");
  await client.must("DEBUG", "POPULATE", 100);
  await client.must("CONFIG", "SET", "rdb-key-save-delay", 10_000_000);
  await client.must("BGREWRITEAOF");
  expect(String(await client.call("BGSAVE"))).toContain("Use BGSAVE SCHEDULE");
  expect(await client.must("BGSAVE", "SCHEDULE")).toBe("Background saving scheduled");
  expect(await client.must("BGSAVE", "CANCEL")).toBe("Scheduled background saving cancelled");
  expect(await client.must("BGSAVE", "SCHEDULE")).toBe("Background saving scheduled");
  expect((await persistence(client)).get("rdb_saves")).toBe("0");
});

test("a write to a value that is not saved yet does not wait for rdb-key-save-delay", async () => {
  const client = await start("--save", "");
  const members = Array.from({ length: 5000 }, (_, index) => `member:${index}`);
  await client.must("SADD", "large", ...members);
  await saveSlowly(client);
  expect(await client.must("SADD", "large", "another")).toBe(1);
  expect((await persistence(client)).get("rdb_bgsave_in_progress")).toBe("1");
});

test("key-load-delay makes a load slow, and clients are served meanwhile", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-slow-"));
  try {
    server = await startServer({ directory, args: ["--enable-debug-command", "yes"] });
    const before = await server.connect();
    await before.must("DEBUG", "POPULATE", 20_000, "key", 100);
    await before.must("SAVE");
    await server.stop();
    const delay = ["--key-load-delay", "500", "--loading-process-events-interval-bytes", "1024"];
    server = await startServer({ directory, args: delay, whileLoading: true });
    const client = await server.connect();
    expect((await persistence(client)).get("loading")).toBe("1");
    expect(String(await client.call("GET", "key:1"))).toContain("LOADING");
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});

test("a save does not hold copies of the values that change while it runs", async () => {
  const client = await start("--save", "");
  const keys = 30_000;
  await client.must("DEBUG", "POPULATE", keys, "key", 500);
  const used = async (): Promise<number> =>
    Number(infoFields(String(await client.must("INFO", "memory"))).get("used_memory"));
  const before = await used();
  const started = client.must("BGSAVE");
  // The commands are sent at once, and the last keys, which are not saved yet, are overwritten first.
  const writes: Promise<unknown>[] = [];
  const samples: Promise<number>[] = [];
  for (let key = keys - 1; key >= 0; key--) {
    writes.push(client.call("SET", `key:${key}`, "x".repeat(500)));
    if (key % 1500 === 0) samples.push(used());
  }
  expect(await started).toBe("Background saving started");
  const highest = Math.max(...(await Promise.all(samples)));
  await Promise.all(writes);
  expect((highest - before) / before).toBeLessThan(0.1);
  await until(async () => (await persistence(client)).get("rdb_bgsave_in_progress") === "0");
  await client.must("DEBUG", "RELOAD", "NOSAVE");
  expect(await client.must("DBSIZE")).toBe(keys);
  expect(String(await client.must("GET", "key:7"))).toStartWith("value:7");
});

test("with an empty dbfilename, the server starts as Redis does, and a save names the cause", async () => {
  const client = await start("--save", "", "--dbfilename", "");
  expect(await client.must("SET", "key", "value")).toBe("OK");
  expect(await client.call("SAVE")).toBeInstanceOf(Error);
  await until(() => server.log.includes("dbfilename is empty"));
  expect(readdirSync(server.directory)).toEqual([]);
});

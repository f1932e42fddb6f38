/** Rewrites of the append-only file: both formats of the base, replaced files, and failures. */
import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { untilAppended } from "../../../support/servers/append-only.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const server = await startServer({
  args: ["--aof-use-rdb-preamble", "no", "--save", "", "--enable-debug-command", "yes"],
});
const client = await server.connect();
afterAll(() => server.stop());

const info = async (field: string): Promise<boolean> =>
  String(await client.must("INFO", "persistence")).includes(`${field}\r\n`);

async function rewrite(of: RespClient): Promise<void> {
  await of.must("BGREWRITEAOF");
  await until(() => info("aof_rewrite_in_progress:0"));
  expect(await info("aof_last_bgrewrite_status:ok")).toBe(true);
}

const folder = join(server.directory, "appendonlydir");
const baseOf = (): string => readdirSync(folder).find((name) => name.includes(".base.")) as string;

test("DEBUG LOADAOF without append-only files keeps the data", async () => {
  await client.must("SET", "key", "1");
  expect(String(await client.call("DEBUG", "LOADAOF"))).toContain("Error trying to load the AOF");
  expect(await client.must("GET", "key")).toBe("1");
});

test("BGREWRITEAOF while `appendonly` is off only writes a base, and DEBUG LOADAOF loads it", async () => {
  await client.must("FLUSHALL");
  await client.must("HSET", "hash", "kept", "1", "short", "2");
  await client.must("HPEXPIREAT", "hash", "4000000000000", "FIELDS", "1", "short");
  await client.must("SADD", "set", ...Array.from({ length: 200 }, (_, at) => `m${at}`));
  const digest = await client.must("DEBUG", "DIGEST");
  await rewrite(client);
  expect(readdirSync(folder).sort()).toEqual([baseOf(), "appendonly.aof.manifest"]);
  const text = readFileSync(join(folder, baseOf()), "latin1");
  // At most 64 members per command.
  expect(
    text.match(/\*\d+\r\n\$4\r\nSADD/g)?.map((head) => Number.parseInt(head.slice(1), 10)),
  ).toEqual([66, 66, 66, 10]);
  await client.must("DEBUG", "LOADAOF");
  expect(await client.must("DEBUG", "DIGEST")).toBe(digest);
  expect(await client.must("HPEXPIRETIME", "hash", "FIELDS", "2", "kept", "short")).toEqual([
    -1, 4000000000000,
  ]);
  expect(readdirSync(folder).length).toBe(2);
});

test("a switch of the format changes the next base, and replaced files go when `aof-disable-auto-gc` ends", async () => {
  await client.must("CONFIG", "SET", "appendonly", "yes", "aof-disable-auto-gc", "yes");
  await until(() => info("aof_rewrite_in_progress:0"));
  const old = baseOf();
  await client.must("CONFIG", "SET", "aof-use-rdb-preamble", "yes");
  await rewrite(client);
  expect(readdirSync(folder)).toContain(old);
  await client.must("CONFIG", "SET", "aof-disable-auto-gc", "no");
  await until(() => !readdirSync(folder).includes(old));
  expect(baseOf()).toEndWith(".rdb");
});

test("after three failed rewrites the log has three more parts, and the next one waits", async () => {
  await rewrite(client);
  const parts = (): string[] => readdirSync(folder).filter((name) => name.includes(".incr."));
  // Replaced files are deleted a little later.
  await until(() => parts().length === 1);
  const next = Number(baseOf().split(".")[2]) + 1;
  const obstacle = join(folder, `appendonly.aof.${next}.base.rdb`);
  mkdirSync(obstacle);
  await client.must("BGREWRITEAOF");
  for (const failures of [1, 2, 3]) {
    await until(() => info(`aof_rewrites_consecutive_failures:${failures}`));
    await client.must("SET", `after-${failures}`, "1");
    if (failures < 3) await client.must("BGREWRITEAOF");
  }
  await server.untilLogged("triggered the limit, will retry in 1 minutes");
  expect(parts().length).toBe(4);
  const digest = await client.must("DEBUG", "DIGEST");
  await client.must("DEBUG", "LOADAOF");
  expect(await client.must("DEBUG", "DIGEST")).toBe(digest);
  rmdirSync(obstacle);
  await rewrite(client);
  await until(() => parts().length === 1);
});

test("a copy of the files of a running server is a backup", async () => {
  await client.must("DEL", "list");
  for (let at = 0; at < 20; at++) await client.must("RPUSH", "list", at);
  await untilAppended(client);
  const directory = mkdtempSync(join(tmpdir(), "atoll-backup-"));
  // Commands are written all the time, so the copy may end in the middle of one.
  let isCopied = false;
  const writing = (async () => {
    while (!isCopied) await client.must("RPUSH", "list", "x".repeat(5000));
  })();
  await Bun.spawn(["cp", "-r", folder, directory]).exited;
  isCopied = true;
  await writing;
  const copy = await startServer({ directory, args: ["--appendonly", "yes"] });
  const reader = await copy.connect();
  expect(await reader.must("LRANGE", "list", 0, 19)).toEqual(
    Array.from({ length: 20 }, (_, at) => String(at)),
  );
  await copy.stop();
  rmSync(directory, { recursive: true });
});

/** An append-only file on a disk that becomes full, and has room again later. */

import { describe, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Reply, ReplyError, type RespClient } from "../../support/clients/resp-client.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { increment } from "../../support/servers/append-only.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { infoFields } from "../../support/servers/shared-server.ts";

const diskBytes = 4 * 1024 * 1024;
const valueBytes = 5000;

/** Writes until the disk is full. Returns how many writes were acknowledged. */
async function fillDisk(server: TestServer): Promise<number> {
  for (let count = 0; ; count++) {
    const client = await server.connect();
    const reply = await client
      .call("SET", `key:${count}`, "x".repeat(valueBytes))
      .catch(() => null);
    client.close();
    // The first client whose write does not fit is disconnected.
    if (reply !== "OK") return count;
  }
}

async function refusal(client: RespClient): Promise<Reply> {
  const reply = await client.call("SET", "refused", "1");
  return reply instanceof ReplyError ? reply.message : reply;
}

unless(missingMount, describe)("a full disk", () => {
  for (const policy of ["always", "everysec"]) {
    test(`refuses writes until there is room, and loses none, appendfsync ${policy}`, async () => {
      const directory = mountDisk(diskBytes) as string;
      const args = ["--appendonly", "yes", "--appendfsync", policy, "--save", ""];
      const filler = join(directory, "filler");
      writeFileSync(filler, Buffer.alloc(diskBytes / 2));
      let server = await startServer({ directory, args });
      try {
        const count = await fillDisk(server);
        expect(count).toBeGreaterThan(100);
        let client = await server.connect();
        await until(async () => String(await refusal(client)).startsWith("MISCONF Errors writing"));
        expect(await client.must("STRLEN", `key:${count - 1}`)).toBe(valueBytes);
        const log = readFileSync(increment(directory), "latin1");
        expect(log.includes(`key:${count - 1}\r\n`), "the last confirmed write").toBe(true);

        // The old files stay.
        await client.must("BGREWRITEAOF");
        await until(async () => {
          const fields = infoFields(String(await client.must("INFO", "persistence")));
          return fields.get("aof_last_bgrewrite_status") === "err";
        });
        if (policy === "always") {
          await server.signal("SIGKILL");
          server = await startServer({ directory, args });
          client = await server.connect();
          await until(async () => !((await client.call("DBSIZE")) instanceof Error));
          expect(await client.must("EXISTS", `key:0`, `key:${count - 1}`)).toBe(2);
          await fillDisk(server);
        }

        rmSync(filler);
        await until(async () => (await refusal(client)) === "OK");
        await client.must("SET", "later", "1");
        await client.must("WAITAOF", 1, 0, 0);
        await server.signal("SIGKILL");
        server = await startServer({ directory, args });
        client = await server.connect();
        await until(async () => (await client.call("GET", "later")) === "1");
        const keys = Array.from({ length: count }, (_, index) => `key:${index}`);
        expect(await client.must("EXISTS", ...keys)).toBe(count);
      } finally {
        await server.signal("SIGKILL");
        unmount(directory);
      }
    });
  }
});

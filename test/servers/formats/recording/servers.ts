/** Records single servers: RDB files, append-only folders and an ACL file. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { freePort } from "../../../support/run/ports.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { databasesOf } from "../contents.ts";
import { fill, LIBRARY } from "./data.ts";
import { backUp, executable, newFolder } from "./release.ts";

const APPEND_ONLY = 'appendonly yes\nsave ""\n';
const CONFIGS = {
  rdb: "",
  aof: `${APPEND_ONLY}aclfile users.acl\n`,
  "aof-commands": `${APPEND_ONLY}aof-use-rdb-preamble no\naof-timestamp-enabled yes\n`,
  "valkey-rdb": "file-family valkey\n",
  "valkey-aof": `${APPEND_ONLY}file-family valkey\n`,
};

export async function recordServers() {
  const servers: Record<string, unknown[]> = {};
  let acl: object | undefined;
  for (const [name, config] of Object.entries(CONFIGS)) {
    const directory = newFolder(name);
    const port = freePort();
    writeFileSync(join(directory, "redis.conf"), config);
    if (name === "aof") writeFileSync(join(directory, "users.acl"), "");
    const command = [executable, "server", "redis.conf", "--port", `${port}`];
    const server = await startServer({ directory, port, command });
    try {
      const client = await server.connect();
      await write(client, config.includes(APPEND_ONLY));
      if (name === "aof") acl = await addUser(client);
      servers[name] = await databasesOf(client);
      if (name === "rdb") await backUp("plain-backup", port, servers[name]);
      client.close();
    } finally {
      await server.signal("SIGTERM");
    }
  }
  return { hasFunctions: true, servers, acl };
}

/** An append-only folder gets each type in its base, and as commands after it. */
async function write(client: RespClient, isAppendOnly: boolean): Promise<void> {
  await fill(client, "a");
  await client.must("SELECT", 1);
  await client.must("SET", "elsewhere", 1);
  await client.must("SELECT", 0);
  await client.must("FUNCTION", "LOAD", LIBRARY);
  if (!isAppendOnly) return;
  await client.must("BGREWRITEAOF");
  await until(async () => /aof_rewrite_in_progress:0/.test(`${await client.must("INFO")}`));
  await fill(client, "b");
}

async function addUser(client: RespClient) {
  const rules = ["on", ">secret", "~{a}*", "&news", "+@read", "(%W~log:* +set)"];
  await client.must("ACL", "SETUSER", "shop", ...rules);
  await client.must("ACL", "SAVE");
  return {
    users: await client.must("ACL", "LIST"),
    restToken: await client.must("ACL", "RESTTOKEN", "shop", "secret"),
  };
}

/**
 * Lets a release write its files, and packs them as a fixture for `formats.test.ts`, with what that release read from
 * its own data. Run it once for each release that adds to a format:
 *
 *   node build/run.mjs bun test/servers/formats/record.ts <executable of the release> <its commit>
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, freePorts } from "../../support/ports.ts";
import { type Argument, ReplyError, RespClient } from "../../support/resp-client.ts";
import { until } from "../../support/server.ts";
import { databasesOf, keysOf, placeOf } from "./contents.ts";

const [executable = "", release = ""] = process.argv.slice(2);
const home = mkdtempSync(join(tmpdir(), "atoll-formats-"));
/** In the year 2200. */
const farMs = 7_258_118_400_000;
const library =
  "#!lua name=shop\nredis.register_function('twice', function(_, a) return a[1] * 2 end)";

/** Returns commands that create every type in its small and its large form. All keys are in the slot of `tag`. */
function everyType(tag: string): Argument[][] {
  const long = "l".repeat(100);
  const many = Array.from({ length: 600 }, (_, at) => `member-${at}`);
  const commands: Argument[][] = [
    ["SET", "text", "Grüße\r\n\0"],
    ["SET", "number", -12345],
    ["SET", "compressed", "abc".repeat(500), "PXAT", farMs],
    ["RPUSH", "list", "a", 1, ""],
    ["RPUSH", "long-list", ...many, ...many],
    ["SADD", "integers", 1, -70000, 5_000_000_000],
    ["SADD", "set", "a", long],
    ["ZADD", "scores", 0.1, "a", "-inf", "b", 3, "c"],
    ["ZADD", "long-scores", 1.5, long, 2, "b"],
    ["HSET", "hash", "a", 1, "b", "two"],
    ["HSET", "long-hash", "a", long, "b", 2],
    ["HSET", "expiring", "a", 1, "b", 2],
    ["HPEXPIREAT", "expiring", farMs, "FIELDS", 1, "a"],
    ["PFADD", "visitors", "a", "b", "c"],
    ["GEOADD", "places", 13.4, 52.5, "berlin"],
    ...[1, 2, 3].map((id) => ["XADD", "stream", `${id}-0`, "n", id]),
    ["XDEL", "stream", "2-0"],
  ];
  return [
    ...commands.map(([name, key, ...rest]) => [name!, `{${tag}}${key}`, ...rest]),
    ["XGROUP", "CREATE", `{${tag}}stream`, "workers", 0],
    ["XREADGROUP", "GROUP", "workers", "one", "COUNT", 1, "STREAMS", `{${tag}}stream`, ">"],
  ];
}

async function fill(client: RespClient, tag: string): Promise<void> {
  for (const command of everyType(tag)) await client.must(...command);
}

/** Runs a single server in a folder of its own, and returns what it holds after `write`. */
async function single(name: string, lines: string, write: (client: RespClient) => Promise<void>) {
  const cwd = join(home, name);
  const port = freePort();
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, "redis.conf"), lines);
  const server = Bun.spawn([executable, "server", "redis.conf", "--port", `${port}`], { cwd });
  const ping = () => Bun.spawnSync([executable, "ping", "-p", `${port}`]).success;
  await until(ping, 30_000);
  const client = await RespClient.connect({ port });
  await fill(client, "a");
  await client.must("SELECT", 1);
  await client.must("SET", "elsewhere", 1);
  await client.must("SELECT", 0);
  await write(client);
  const databases = await databasesOf(client);
  client.close();
  server.kill("SIGTERM");
  await server.exited;
  return databases;
}

async function rewrite(client: RespClient): Promise<void> {
  await client.must("FUNCTION", "LOAD", library);
  await client.must("BGREWRITEAOF");
  await until(async () => /aof_rewrite_in_progress:0/.test(`${await client.must("INFO")}`));
  await fill(client, "b");
}

/** Runs `atoll up`, lets one replica take over, and returns each node's place and keys. */
async function cluster(port: number) {
  const run = (...words: string[]) => Bun.spawn([executable, ...words], { cwd: home });
  const up = run("up", "--dir", "up", "--port", `${port}`);
  const record = join(home, "up", "atoll-up.json");
  await until(() => existsSync(record) && JSON.parse(readFileSync(record, "utf8")).formed, 60_000);
  const nodes = await Promise.all(
    [0, 1, 2, 3, 4, 5].map((at) => RespClient.connect({ port: port + at })),
  );
  const says = async (node: RespClient, text: string) =>
    `${await node.must("INFO", "replication")}${await node.must("CLUSTER", "INFO")}`.includes(text);
  const allSay = async (text: string, count: number) =>
    (await Promise.all(nodes.map((node) => says(node, text)))).filter(Boolean).length === count;
  await until(() => allSay("master_link_status:up", 3), 60_000);
  await nodes[5]!.must("CLUSTER", "FAILOVER");
  await until(() => says(nodes[5]!, "role:master"), 60_000);
  await until(() => allSay("master_link_status:up", 3), 60_000);
  await until(() => allSay("cluster_state:ok", 6), 60_000);
  for (const node of nodes) {
    for (const tag of ["a", "b", "c"]) {
      if ((await node.call("EXISTS", `{${tag}}`)) instanceof ReplyError) continue;
      await fill(node, tag);
      await node.must("WAIT", 1, 0);
    }
  }
  const found = [];
  for (const node of nodes) {
    await node.must("READONLY");
    found.push({ place: await placeOf(node), keys: await keysOf(node) });
    node.close();
  }
  up.kill("SIGINT");
  await up.exited;
  return found;
}

let hasFunctions = false;
const servers: Record<string, unknown> = {};
servers["rdb"] = await single("rdb", "", async (client) => {
  hasFunctions = !((await client.call("FUNCTION", "LOAD", library)) instanceof ReplyError);
});
// Functions, append-only files and ACL files came with the same release.
if (hasFunctions) {
  await Bun.write(join(home, "aof", "users.acl"), "");
  servers["aof"] = await single(
    "aof",
    'appendonly yes\nsave ""\naclfile users.acl\n',
    async (client) => {
      await rewrite(client);
      await client.must(
        "ACL",
        "SETUSER",
        "shop",
        "on",
        ">secret",
        "~{a}*",
        "&news",
        "+@read",
        "(%W~log:* +set)",
      );
      await client.must("ACL", "SAVE");
    },
  );
  const commandsOnly =
    'appendonly yes\nsave ""\naof-use-rdb-preamble no\naof-timestamp-enabled yes\n';
  servers["aof-commands"] = await single("aof-commands", commandsOnly, rewrite);
}
const port = freePorts(6);
const nodes = await cluster(port);

const files: Record<string, Uint8Array | string> = {
  "expected.json": JSON.stringify({ hasFunctions, servers, port, nodes }),
};
for (const path of new Bun.Glob("**/*").scanSync(home)) {
  if (!path.endsWith(".log")) files[path] = readFileSync(join(home, path));
}
const archive = await new Bun.Archive(files, { compress: "gzip" }).bytes();
await Bun.write(join(import.meta.dir, `${release}.tar.gz`), archive);
rmSync(home, { recursive: true });

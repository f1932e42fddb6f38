/** Scripts and functions as a part of the server: other clients, replicas, files, limits. */
import { afterAll, afterEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeCommand, type RespClient } from "../../../support/clients/resp-client.ts";
import { signed } from "../../../support/engine/payload.ts";
import { elapse } from "../../../support/run/time.ts";
import {
  type ServerOptions,
  startServer,
  type TestServer,
  until,
} from "../../../support/servers/server.ts";

const running: TestServer[] = [];

afterEach(async () => {
  for (const server of running.splice(0)) await server.stop();
});

async function start(options: ServerOptions = {}): Promise<[TestServer, RespClient]> {
  const server = await startServer(options);
  running.push(server);
  return [server, await server.connect()];
}

const sha1 = (text: string): string => Bun.SHA1.hash(text, "hex");

const library = `#!lua name=shop
redis.register_function('buy', function(keys, args) return redis.call('DECRBY', keys[1], args[1]) end)`;

test("a client that waits for a key gets what a script has pushed", async () => {
  const [server, client] = await start();
  const waiting = await server.connect();
  const popped = waiting.call("BLPOP", "queue", 0);
  await until(async () =>
    String(await client.must("INFO", "clients")).includes("blocked_clients:1"),
  );
  const script = "redis.call('RPUSH', KEYS[1], 'a') return redis.call('LLEN', KEYS[1])";
  expect(await client.must("EVAL", script, 1, "queue")).toBe(1);
  expect(await popped).toEqual(["queue", "a"]);
});

test("replies of a pipeline stay in order", async () => {
  const [, client] = await start();
  const replies = await Promise.all([
    client.call("SET", "a", "1"),
    client.call("EVAL", "return redis.call('GET', 'a')", 0),
    client.call("GET", "a"),
    client.call("EVAL", "redis.call('SET', 'a', 'x') return 5", 0),
    client.call("GET", "a"),
  ]);
  expect(replies).toEqual(["OK", "1", "1", 5, "x"]);
});

test("a script that publishes to its own client leaves the other replies whole", async () => {
  const [, client] = await start();
  await client.must("HELLO", 3);
  client.send("SUBSCRIBE news\r\n");
  const script = "redis.call('PUBLISH', 'news', 'x') return redis.call('ECHO', 'during')";
  const replies = await client.pipeline([
    ["ECHO", "before"],
    ["EVAL", script, 0],
    ["ECHO", "after"],
  ]);
  expect(replies).toEqual(["before", "during", "after"]);
  expect(client.pushes.at(-1)?.items).toEqual(["message", "news", "x"]);
});

test("the reply of a script is measured right although earlier replies were sent meanwhile", async () => {
  const [, client] = await start({ args: ["--commandlog-reply-larger-than", "100"] });
  await client.must("HELLO", 3);
  client.send("SUBSCRIBE news\r\n");
  const script = ["EVAL", "redis.call('PUBLISH', 'news', 'x') return string.rep('x', 100)", 0];
  const echo = ["ECHO", "x".repeat(50)];
  // A script that is known takes another path than a new one.
  await client.pipeline([echo, script, echo, script]);
  const entries = (await client.must("COMMANDLOG", "GET", 2, "large-reply")) as unknown[][];
  expect(entries.map((entry) => entry[2])).toEqual([108, 108]);
});

const directories: string[] = [];

afterAll(() => {
  for (const directory of directories) rmSync(directory, { recursive: true });
});

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "atoll-scripts-"));
  directories.push(directory);
  return directory;
}

test("replicas and files get the writes of a script as one transaction, and the libraries", async () => {
  const directory = newDirectory();
  const args = ["--appendonly", "yes", "--repl-diskless-sync-delay", "0"];
  const [primary, client] = await start({ directory, args });
  const [, replica] = await start({ args: ["--replicaof", "127.0.0.1", String(primary.port)] });
  await until(async () => String(await replica.must("INFO")).includes("master_link_status:up"));
  await client.must(
    "EVAL",
    "for i = 1, 3 do redis.call('INCR', 'n') end redis.call('SPOP', 's')",
    0,
  );
  await client.must("FUNCTION", "LOAD", library);
  expect(await client.must("FCALL", "buy", 1, "stock", 2)).toBe(-2);
  await until(async () => (await replica.must("GET", "stock")) === "-2");
  expect(await replica.must("GET", "n")).toBe("3");
  expect(await replica.call("FCALL", "buy", 1, "stock", 2)).toMatchObject({
    message: expect.stringContaining("READONLY"),
  });
  await client.must("SET", "last", "1");
  await primary.stop();
  const [, again] = await start({ directory, args });
  await until(async () => (await again.call("PING")) === "PONG");
  expect(await again.must("FCALL", "buy", 1, "stock", 2)).toBe(-4);
  expect(await again.must("GET", "n")).toBe("3");
});

test("FUNCTION RESTORE adds the libraries of FUNCTION DUMP, or none", async () => {
  const [, client] = await start();
  await client.must("FUNCTION", "LOAD", library);
  const reply = await client.rawCall("FUNCTION", "DUMP");
  const payload = Buffer.from(reply.slice(reply.indexOf("\n") + 1, -2), "latin1");
  expect(String(await client.call("FUNCTION", "RESTORE", payload))).toContain("already exists");
  expect(await client.must("FUNCTION", "RESTORE", payload, "REPLACE")).toBe("OK");
  await client.must("FUNCTION", "FLUSH");
  expect(await client.must("FUNCTION", "RESTORE", payload)).toBe("OK");
  expect(await client.must("FCALL", "buy", 1, "stock", 2)).toBe(-2);
  payload[5] = 0;
  expect(String(await client.call("FUNCTION", "RESTORE", payload))).toContain("checksum are wrong");
});

/** Returns a library whose function tells the library's name and how often it was called. */
const counting = (name: string, functionName: string, start = ""): string =>
  `#!lua name=${name}\n${start} local n = 0
  redis.register_function('${functionName}', function() n = n + 1 return '${name}' .. n end)`;

/** Returns what FUNCTION DUMP would. Each code has 64 to 255 bytes. */
const dumpOf = (...codes: string[]): Buffer =>
  signed(codes.map((code) => `\xf5\x40${String.fromCharCode(code.length)}${code}`).join(""));

test("FUNCTION RESTORE moves a function to another library, and a failed one changes nothing", async () => {
  const [, client] = await start();
  const restore = async (policy: string, ...codes: string[]): Promise<string> =>
    String(await client.call("FUNCTION", "RESTORE", dumpOf(...codes), policy));
  await client.must("FUNCTION", "LOAD", counting("a", "f"));
  expect(await client.must("FCALL", "f", 0)).toBe("a1");
  expect(await restore("REPLACE", counting("b", "f"))).toContain("Function f already exists");
  expect(await restore("FLUSH", counting("b", "g"), counting("c", "G"))).toContain("G already");
  expect(await restore("REPLACE", counting("b", "g"), counting("b", "h"))).toContain("'b' already");
  expect(await client.must("FUNCTION", "LIST")).toHaveLength(1);
  expect(await client.must("FCALL", "f", 0)).toBe("a2");
  expect(await restore("REPLACE", counting("b", "f"), counting("a", "g"))).toBe("OK");
  expect(await client.must("FCALL", "f", 0)).toBe("b1");
  expect(await restore("FLUSH", counting("c", "g"))).toBe("OK");
  expect(await client.must("FUNCTION", "LIST")).toHaveLength(1);
});

test("FUNCTION RESTORE in a file has no time limit", async () => {
  const directory = newDirectory();
  const slow = dumpOf(counting("a", "f", "for i = 1, 1.5e8 do end"));
  writeFileSync(join(directory, "appendonly.aof"), encodeCommand(["FUNCTION", "RESTORE", slow]));
  const [, client] = await start({ directory, args: ["--appendonly", "yes"] });
  await until(async () => (await client.call("PING")) === "PONG");
  expect(await client.must("FCALL", "f", 0)).toBe("a1");
});

test("an RDB file has the libraries", async () => {
  const directory = newDirectory();
  const [first, client] = await start({ directory });
  await client.must("FUNCTION", "LOAD", library);
  await client.must("SAVE");
  await first.stop();
  const [, again] = await start({ directory });
  expect(await again.must("FCALL", "buy", 1, "stock", 2)).toBe(-2);
});

test("a script that has written cannot be ended", async () => {
  const [server, client] = await start({ args: ["--busy-reply-threshold", "20"] });
  const other = await server.connect();
  const script = `redis.call('SET', 'stop', 'no')
    repeat for i = 1, 1e5 do end until string.find(redis.call('INFO', 'errorstats'), 'UNKILLABLE')
    local n = 0 while n < 3e6 do n = n + 1 end return n`;
  const reply = client.call("EVAL", script, 0);
  await until(async () => String(await other.call("SCRIPT", "KILL")).includes("UNKILLABLE"));
  expect(await reply).toBe(3_000_000);
  expect(String(await other.call("SCRIPT", "KILL"))).toContain("NOTBUSY");
});

test("errors that are empty tables, and tables that contain themselves", async () => {
  const [, client] = await start();
  expect(String(await client.call("EVAL", "error({})", 0))).toMatch(
    /ERR unknown error .* on @user_script:1/,
  );
  const script = "local t = {} t[1] = t return t";
  expect(String(await client.call("EVAL", script, 0))).toContain("reached lua stack limit");
});

test("inside MULTI", async () => {
  const [, client] = await start();
  await client.must("MULTI");
  await client.must("SET", "a", "1");
  await client.must("EVAL", "return redis.call('INCR', 'a')", 0);
  await client.must("GET", "a");
  expect(await client.must("EXEC")).toEqual(["OK", 2, "2"]);
});

test("scripts that are only sent with EVAL are forgotten, loaded ones are not", async () => {
  const [, client] = await start();
  const loaded = await client.must("SCRIPT", "LOAD", "return 'kept'");
  await evalMany(client, 0, 600);
  expect(String(await client.must("INFO", "memory"))).toContain("number_of_cached_scripts:501");
  expect(await client.must("EVALSHA", String(loaded), 0)).toBe("kept");
});

/** Runs scripts that differ from all others. */
async function evalMany(client: RespClient, from: number, count: number): Promise<void> {
  await client.pipeline(Array.from({ length: count }, (_, n) => ["EVAL", `return ${from + n}`, 0]));
}

test("the script that has not run for the longest time is forgotten, however the others were called", async () => {
  const [server, client] = await start();
  const uses: ((text: string) => Promise<unknown>)[] = [
    (text) => client.must("EVALSHA", sha1(text), 0),
    (text) => client.must("EVALSHA_RO", sha1(text).toUpperCase(), 0),
    (text) => client.must("EVAL", text, 0),
    (text) => client.pipeline([["MULTI"], ["EVALSHA", sha1(text), 0], ["EXEC"]]),
    // With a monitor, no call takes the quick path.
    async (text) => {
      await (await server.connect()).must("MONITOR");
      await client.must("EVALSHA", sha1(text), 0);
    },
  ];
  for (const use of uses) {
    await client.must("SCRIPT", "FLUSH");
    for (const text of ["return 'used'", "return 'idle'"]) await client.must("EVAL", text, 0);
    await evalMany(client, 0, 497);
    await use("return 'used'");
    await evalMany(client, 497, 2);
    const names = ["return 'used'", "return 'idle'", "return 0"].map(sha1);
    expect(await client.must("SCRIPT", "EXISTS", ...names)).toEqual([1, 0, 1]);
  }
});

test("SCRIPT LOAD takes no place among the scripts of EVAL", async () => {
  const [, client] = await start();
  await evalMany(client, 0, 500);
  await client.must("SCRIPT", "LOAD", "return 'new'");
  await client.must("SCRIPT", "LOAD", "return 1");
  await evalMany(client, 500, 1);
  expect(await client.must("SCRIPT", "EXISTS", sha1("return 0"))).toEqual([1]);
  await evalMany(client, 501, 2);
  const names = ["return 0", "return 1", "return 2", "return 3"].map(sha1);
  expect(await client.must("SCRIPT", "EXISTS", ...names)).toEqual([0, 1, 0, 1]);
});

test("a function with many parameters and `...` is called with few arguments, at any height of the stack", async () => {
  const [server, client] = await start();
  const names = Array.from({ length: 120 }, (_, n) => `p${n}`);
  const script = `
    local function wide(${names.join(", ")}, ...) return p0 + select('#', ...) end
    local function nested(depth) if depth == 0 then return wide(1) + 0 end return nested(depth - 1) + 0 end
    local sum = 0
    for depth = 0, 199 do sum = sum + coroutine.wrap(nested)(depth) end
    collectgarbage()
    return sum`;
  expect(await client.call("EVAL", script, 0)).toBe(200);
  expect(server.log).not.toContain("Lua has failed");
});

test("MIGRATE is refused with words for the place where it is called", async () => {
  const [server, client] = await start();
  const migrate = ["MIGRATE", "127.0.0.1", server.port, "key", 0, 100];
  const script = ["EVAL", "return redis.pcall(unpack(ARGV))", 0, ...migrate];
  const refusal = (place: string) => ({ message: `ERR MIGRATE is not allowed inside a ${place}` });
  expect(await client.call(...script)).toMatchObject(refusal("script"));
  const replies = await client.pipeline([["MULTI"], script, migrate, ["EXEC"]]);
  expect(replies.at(-1)).toMatchObject([refusal("script"), refusal("transaction")]);
});

test("SCRIPT SHOW returns the bytes of a script", async () => {
  const [, client] = await start();
  const script = "#!lua\nreturn 'é'";
  expect(
    await client.must("SCRIPT", "SHOW", String(await client.must("SCRIPT", "LOAD", script))),
  ).toBe(script);
  expect(String(await client.call("SCRIPT", "SHOW", "0".repeat(40)))).toContain("NOSCRIPT");
});

test("redis.set_repl chooses between replicas and the file; both learn of expired keys", async () => {
  const directory = newDirectory();
  const args = [
    "--appendonly",
    "yes",
    "--repl-diskless-sync-delay",
    "0",
    "--enable-debug-command",
    "yes",
  ];
  const [primary, client] = await start({ directory, args });
  const [, replica] = await start({ args: ["--replicaof", "127.0.0.1", String(primary.port)] });
  await until(async () => String(await replica.must("INFO")).includes("master_link_status:up"));
  await client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await client.must("SET", "old", "1", "PX", 1);
  await elapse(3);
  const names = ["NONE", "ALL", "REPLICA", "AOF"];
  const script = `for _, name in ipairs(KEYS) do
    redis.set_repl(redis['REPL_' .. name]) redis.call('GET', 'old') redis.call('SET', name, 1)
  end`;
  await client.must("EVAL", script, names.length, ...names);
  expect(await client.must("WAIT", 1, 0)).toBe(1);
  await client.must("SET", "after", "1");
  await client.must("WAIT", 1, 0);
  expect(await replica.must("MGET", ...names, "after")).toEqual([null, "1", "1", null, "1"]);
  expect(await replica.must("DBSIZE")).toBe(3);
  await primary.stop();
  const [, again] = await start({ directory, args });
  await until(async () => (await again.call("PING")) === "PONG");
  expect(await again.must("MGET", ...names, "after")).toEqual([null, "1", null, "1", "1"]);
});

test("scripts and functions that declare no-writes run during a pause of writes", async () => {
  const [server, client] = await start();
  const script = "#!lua flags=no-writes\nreturn 1";
  const sha = String(await client.must("SCRIPT", "LOAD", script));
  const reader =
    "{function_name = 'One', callback = function() return 1 end, flags = {'no-writes'}}";
  await client.must("FUNCTION", "LOAD", `${library} redis.register_function${reader}`);
  await client.must("CLIENT", "PAUSE", 600_000, "WRITE");
  const bought = (await server.connect()).call("FCALL", "buy", 1, "stock", 2);
  await until(async () => String(await client.must("INFO")).includes("blocked_clients:1"));
  await client.must("MULTI");
  await client.must("EVAL", script, 0);
  await client.must("EVALSHA", sha.toUpperCase(), 0);
  await client.must("FCALL", "one", 0);
  expect(await client.must("EXEC")).toEqual([1, 1, 1]);
  await client.must("CLIENT", "UNPAUSE");
  expect(await bought).toBe(-2);
});

test("a script waits for MIGRATE, so that its write is not lost", async () => {
  const [source, client] = await start();
  const [target] = await start();
  const blocked = (count: number): Promise<void> =>
    until(async () => String(await client.must("INFO")).includes(`blocked_clients:${count}`));
  await client.must("SET", "n", "5");
  target.process.kill("SIGSTOP");
  const moved = (await source.connect()).call("MIGRATE", "127.0.0.1", target.port, "n", 0, 60_000);
  await blocked(1);
  const reply = (await source.connect()).call("EVAL", "return redis.call('INCR', 'n')", 0);
  await until(async () => String(await client.must("CLIENT", "LIST")).includes("cmd=eval"));
  target.process.kill("SIGCONT");
  expect([await moved, await reply]).toEqual(["OK", 1]);
});

test("after an endless script, the file has the writes before it and none of its own", async () => {
  const directory = newDirectory();
  const args = ["--appendonly", "yes", "--busy-reply-threshold", "10"];
  const [server, client] = await start({ directory, args });
  const other = await server.connect();
  client.send(`SET before 1\r\nEVAL "redis.call('SET', 'half', 1) while true do end" 0\r\n`);
  await until(async () => String(await other.call("PING")).includes("BUSY"));
  expect(String(await other.call("SHUTDOWN", "SAVE"))).toContain("BUSY");
  other.send("SHUTDOWN NOSAVE\r\n");
  expect(await server.process.exited).toBe(0);
  const [, again] = await start({ directory, args });
  await until(async () => (await again.call("PING")) === "PONG");
  expect(await again.must("MGET", "before", "half")).toEqual(["1", null]);
});

test("a client's transaction and later input run after its long script, even if it has left", async () => {
  const [server, client] = await start({ args: ["--busy-reply-threshold", "10"] });
  const other = await server.connect();
  client.send('MULTI\r\nEVAL "while true do end" 0\r\nINCR n\r\nEXEC\r\n');
  await until(async () => String(await other.call("PING")).includes("BUSY"));
  client.close();
  await other.call("PING");
  await other.must("SCRIPT", "KILL");
  await until(async () => (await other.call("GET", "n")) === "1");
  const staying = await server.connect();
  void staying.call("EVAL", "while true do end", 0);
  await until(async () => String(await other.call("PING")).includes("BUSY"));
  const later = staying.call("INCR", "n");
  await other.call("PING");
  await other.must("SCRIPT", "KILL");
  expect(await later).toBe(2);
});

test("keys neither expire nor are evicted in the middle of a long script", async () => {
  const args = [
    "--busy-reply-threshold",
    "1",
    "--maxmemory",
    "20mb",
    "--maxmemory-policy",
    "allkeys-random",
  ];
  const [server, client] = await start({ args });
  const other = await server.connect();
  const script = `redis.call('SET', 'short', 1, 'PX', 1) redis.call('SETRANGE', 'large', 3e7, 'x')
    local start = os.clock() while os.clock() < start + 0.2 do end
    return redis.call('EXISTS', 'short', 'large')`;
  const reply = client.call("EVAL", script, 0);
  while (Bun.peek.status(reply) === "pending") await other.call("PING");
  expect(await reply).toBe(2);
});

test("the texts of scripts count for maxmemory", async () => {
  const [, client] = await start({ args: ["--maxmemory", "8mb"] });
  await client.must("SCRIPT", "LOAD", `--${"x".repeat(9e6)}`);
  expect(String(await client.call("SET", "a", "1"))).toContain("OOM");
  await client.must("SCRIPT", "FLUSH");
  expect(await client.call("SET", "a", "1")).toBe("OK");
});

test("DEBUG RELOAD NOFLUSH keeps the libraries in memory", async () => {
  const [, client] = await start({ args: ["--enable-debug-command", "yes"] });
  await client.must("FUNCTION", "LOAD", library);
  expect(String(await client.call("DEBUG", "RELOAD", "NOFLUSH"))).toContain("Error trying to load");
  await client.must("FUNCTION", "LOAD", library.replace(/shop|buy/g, "other"));
  await client.must("DEBUG", "RELOAD", "NOSAVE", "NOFLUSH", "MERGE");
  expect(await client.must("FUNCTION", "LIST")).toHaveLength(2);
});

/** Atoll's client and redis-cli 7.0 must print the same, and exit with the same code. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { expectSameRun, runAtollClient } from "../../../support/clients/clients.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { atollCommand, startServer, type TestServer } from "../../../support/servers/server.ts";

/** Commands that have replies of every type, and lines that the client handles itself. */
const session = `
flushall
ping
set text "line\\nbreak \\"quoted\\" \\\\ \\x00\\xff é"
get text
get nosuch
rpush list a b c d e f g h i j k
lrange list 0 -1
lrange list 20 30
hset hash field value "a field" "a value"
hgetall hash
hgetall nosuch
sadd set 1
smembers set
smembers nosuch
zadd zset 1.5 a 2 b 1e20 c
zrange zset 0 -1 withscores
zscore zset a
command docs get
info keyspace
client list id 0
nosuch command
"not closed
3 echo again
0 ping
:set nohints
:set nosuch
:nosuch
restart
clear
multi
incr counter
get counter
exec
select 3
set in3 x
dbsize
multi
select 5
discard
dbsize
help
reset
dbsize
`;

const formats = [
  [],
  ["--no-raw"],
  ["--no-raw", "-3"],
  ["-3", "-d", "|", "-D", ";\n"],
  ["--csv"],
  ["--json"],
  ["--json", "-2"],
  ["--quoted-json"],
];

describeWithRedis("the same as redis-cli", () => {
  let redis: TestServer;
  let atoll: TestServer;
  beforeAll(async () => {
    const args = ["--enable-debug-command", "yes"];
    [redis, atoll] = await Promise.all([startServer({ real: true, args }), startServer({ args })]);
  });
  afterAll(async () => {
    await Promise.all([redis.stop(), atoll.stop()]);
  });
  const portOf = (name: string): string => String((name === "redis" ? redis : atoll).port);

  for (const name of ["redis", "atoll"]) {
    for (const format of formats) {
      test(`replies of ${name}, options ${JSON.stringify(format)}`, async () => {
        const args = ["-p", portOf(name), ...format];
        const { output } = await expectSameRun(args, { input: session });
        expect(output).toContain("Invalid argument(s)");
      });
    }
  }

  test("types that only DEBUG PROTOCOL has", async () => {
    const types = "string integer double null array set map verbatim true false push".split(" ");
    const input = types.map((type) => `debug protocol ${type}\n`).join("");
    const args = ["-p", portOf("redis"), "-3", "--show-pushes", "yes"];
    for (const format of ["--no-raw", "--raw", "--json", "--csv"]) {
      await expectSameRun([...args, format], { input });
    }
  });

  test.each([
    [["get", "text"], {}],
    [["-e", "nosuch"], {}],
    [["--no-raw", "nosuch"], {}],
    [["-x", "set", "stdin"], { input: new Uint8Array([0, 10, 255]) }],
    [["-X", "TAG", "set", "TAG", "x"], { input: "key" }],
    [["-X", "TAG", "set", "key", "x"], { input: "key" }],
    [["-x", "-X", "TAG", "ping"], {}],
    [["--quoted-input", "set", '"\\x00"', "x"], {}],
    [["--quoted-input", "set", '"open', "x"], {}],
    [["-r", "2", "-i", "0.01", "echo", "x"], {}],
    [["-n", "99", "ping"], {}],
    [["-a", "wrong", "ping"], {}],
    [["--askpass"], { input: "wrong\nping\n" }],
    [["--user", "u", "--pass", "wrong", "--no-auth-warning", "ping"], {}],
    [["ping"], { env: { REDISCLI_AUTH: "wrong" } }],
    [["-c", "-s", "x", "ping"], {}],
    [["-2", "-3", "ping"], {}],
    [["--rdb", "x", "--functions-rdb", "x"], {}],
    [["--nosuch"], {}],
    [["-n"], {}],
    [["--version"], {}],
    [["help", "set"], {}],
    [["help", "@geo"], {}],
    [["--eval", "/nosuch/script.lua", "key"], {}],
  ])("%p", async (args, options) => {
    await expectSameRun(["-p", portOf("redis"), ...args], options);
  });

  test("URIs", async () => {
    const address = `127.0.0.1:${portOf("redis")}`;
    await expectSameRun(["-u", `redis://${address}/3`, "dbsize"]);
    await expectSameRun(["-u", `redis://user:p%40ss@${address}`, "ping"]);
    for (const uri of ["http://x", "redis://a%4", "redis://a%4z@x"]) {
      await expectSameRun(["-u", uri, "ping"]);
    }
  });

  test("an input that is empty for a while has not ended, also if it does not block", async () => {
    const command = [...atollCommand(), "cli", "-p", portOf("atoll")];
    // dd leaves its input non-blocking.
    const script = 'dd iflag=nonblock count=0 2>/dev/null; exec "$@"';
    const child = Bun.spawn(["sh", "-c", script, "sh", ...command], { stdin: "pipe" });
    const type = async (text: string): Promise<void> => {
      child.stdin.write(text);
      await child.stdin.flush();
    };
    await type("echo one\n");
    let output = "";
    for await (const bytes of child.stdout) {
      output += Buffer.from(bytes).toString();
      if (output !== "one\n") continue;
      // Long enough for the client to find the input empty.
      await runAtollClient(["--version"]);
      await type("echo two\nquit\n");
    }
    expect(output).toBe("one\ntwo\n");
  });

  test("input that cannot be read and output that cannot be written", async () => {
    for (const [words, errors] of [
      ["-x set unread < /", "Reading from standard input: Is a directory\n"],
      ["--pipe < /", "Error reading from stdin: Is a directory\n"],
      ["ping > /dev/full", "Error writing the output: No space left on device\n"],
    ] as const) {
      const command = [...atollCommand(), "cli", "-p", portOf("atoll")];
      const run = Bun.spawnSync(["sh", "-c", `"$@" ${words}`, "sh", ...command]);
      expect([String(run.stderr), run.exitCode]).toEqual([errors, 1]);
    }
  });

  test("servers that cannot be reached", async () => {
    await expectSameRun(["-p", "1", "ping"]);
    await expectSameRun(["-p", "1"], { input: "ping\n" });
    await expectSameRun(["-s", "/nosuch/socket", "ping"]);
  });
});

describe("by itself", () => {
  test("help without a server", async () => {
    const { output } = await runAtollClient(["-p", "1", "help", "client", "getname"]);
    expect(output).toContain("CLIENT GETNAME");
    expect(output).toContain("summary:");
  });

  test("an unknown option is an error, and --help is not", async () => {
    expect(await runAtollClient(["--help"])).toMatchObject({ code: 0, errors: "" });
    expect(await runAtollClient(["--ldb", "--eval", "x"])).toMatchObject({ code: 1, output: "" });
  });
});

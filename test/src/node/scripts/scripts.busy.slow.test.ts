/** Scripts that run for longer than `busy-reply-threshold`, and the order of the clients around them. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { suspension } from "../../../../src/supervisor/processes.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { within } from "../../../support/run/time.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";

const endless = ["EVAL", "while true do end", 0];
const kill = ["SCRIPT", "KILL"];
/** Uses up its client's turn. */
const overlong = ["DEBUG", "SLEEP", "0.05"];

let server: TestServer;
let caller: RespClient;
let killer: RespClient;

beforeEach(async () => {
  const args = ["--busy-reply-threshold", "20", "--enable-debug-command", "yes"];
  server = await startServer({ args });
  [caller, killer] = [await server.connect(), await server.connect()];
});
afterEach(() => server.stop());

/** The server finds the input of both clients at once, the killer's first. */
async function sendAtOnce(ofKiller, ofCaller) {
  // The server must have accepted both.
  await Promise.all([caller.must("PING"), killer.must("PING")]);
  server.process.kill("SIGSTOP");
  await until(() => suspension(server.process.pid) !== undefined);
  const replies = Promise.all([killer.pipeline(ofKiller), caller.pipeline(ofCaller)]);
  server.process.kill("SIGCONT");
  return within(replies, 20_000, "the end of the script");
}

test.each([
  ["in the same turn", []],
  ["ahead of it in a later turn", [overlong]],
])("a client whose turn was over can end a script that begins %s", async (_, before) => {
  // The last command is in the socket after the first read, and no event reports it again.
  const [killed, ran] = await sendAtOnce(
    [...before, overlong, ["ECHO", "x".repeat(70_000)], kill],
    [...before, endless],
  );
  expect(String(killed)).toMatch(/^OK,.*BUSY.*,OK$/);
  expect(String(ran.at(-1))).toContain("killed by user");
});

test("the slow log does not show the caller's commands for such a client", async () => {
  await killer.must("CLIENT", "SETNAME", "killer");
  await killer.must("CONFIG", "SET", "slowlog-log-slower-than", 0);
  const sets = [1, 2, 3].map((value) => ["SET", "callers", value]);
  await sendAtOnce([overlong, ["UNWATCH"], kill], [endless, ...sets]);
  const entries = await killer.must("SLOWLOG", "GET", -1);
  const own = String(entries.filter((entry) => entry[5] === "killer"));
  expect(own).toContain("KILL");
  expect(own).not.toMatch(/callers|EVAL/);
});

test("a blocked client is served before the caller's next command", async () => {
  const waiting = await server.connect();
  // If the end of the script is slow, the caller's turn is over anyway. So this is repeated.
  for (let round = 0; round < 10; round++) {
    const popped = waiting.call("BLPOP", "queue", 0);
    await until(async () => String(await killer.must("INFO")).includes("blocked_clients:1"));
    const push = ["RPUSH", "queue", "job"];
    const ran = caller.pipeline([["MULTI"], push, endless, ["EXEC"], ["LPOP", "queue"]]);
    await until(async () => (await killer.call(...kill)) === "OK");
    expect((await ran).at(-1)).toBeNull();
    expect(await popped).toEqual(["queue", "job"]);
  }
});

test("a script that waits for TIME ends, also in a transaction", async () => {
  const script = `local start = redis.call('TIME')[2]
    while redis.call('TIME')[2] == start do end return 1`;
  const ran = caller.pipeline([["EVAL", script, 0], ["MULTI"], ["EVAL", script, 0], ["EXEC"]]);
  expect(await within(ran, 20_000, "the end of the script")).toEqual([1, "OK", "QUEUED", [1]]);
});

import { expect, test } from "bun:test";
import {
  dashboardBatchBytesMax,
  dashboardFailureKeptMs,
  dashboardIdleMsMax,
  dashboardLineIdleMsMax,
  dashboardLineReplyMsMax,
  dashboardLinesMax,
  dashboardLoginMsMax,
  dashboardReplyMsMax,
  dashboardRetryMsMax,
  dashboardSharedMax,
} from "../../../../src/base/limits.ts";
import { batchOf } from "../../../support/dashboard/dashboard.ts";
import { own, Rig, stranger, turns } from "./support.ts";

const other = "127.0.0.1:7002";
const tickMs = 500;
const noAnswer = "silent: The node does not answer.";

/** Returns a function that gives the result, or undefined while there is none. */
function peek<Value>(promise: Promise<Value>): () => Value | undefined {
  let value: Value | undefined;
  void promise.then((result) => (value = result));
  return () => value;
}

test("commands run as the user on each node, who needs no other right", async () => {
  const rig = new Rig("masteruser sync masterauth secret");
  for (const node of [rig, rig.neighbour]) node.must("ACL SETUSER ann on >word +get ~a*");
  const { run } = rig.visitor("ann", "word");
  for (const target of [own, "*", other])
    expect(await run(target, "GET a", "GET b")).toMatch(/^\$-1\r\n-NOPERM .*\r\n$/);
  const clients = [...rig.clients, ...rig.neighbour.clients];
  expect(clients.map(({ user, name }) => `${user} ${name}`)).toEqual(
    Array(3).fill("ann atoll-dashboard"),
  );
  expect(rig.neighbour.must("ACL LOG")).toStartWith("*1\r\n");
});

test("the page reaches no address outside of the fleet", async () => {
  const rig = new Rig();
  for (const target of [other, ""])
    expect(await rig.client().run(target, "PING")).toStartWith("refused: This is not the address");
  expect(rig.neighbour.dialCount).toBe(0);
});

test("after a refused login nothing runs, and the node is left alone for a while", async () => {
  const rig = new Rig();
  rig.must("ACL SETUSER ann on >word +@all ~*");
  const { run } = rig.visitor("ann", "word");
  for (const _ of [1, 2])
    expect(await run(other, "SET a 1")).toStartWith("denied: The node does not accept");
  expect([rig.neighbour.must("DBSIZE"), rig.neighbour.dialCount]).toEqual([":0\r\n", 1]);
  rig.neighbour.must("ACL SETUSER ann on >word +@all ~*");
  await rig.pass(dashboardFailureKeptMs);
  expect(await run(other, "SET a 1")).toBe("+OK\r\n");
});

test("a node without HELLO gets AUTH, and one without both does not show the password", async () => {
  const rig = new Rig("requirepass secret");
  const { commands, engine } = rig.neighbour.node;
  rig.neighbour.must("CONFIG SET requirepass secret");
  const without = (name: string) => {
    commands.rename(name, "");
    engine.setCommands(commands.engineRows());
    return rig.visitor("default", "secret").run(other, "PING");
  };
  expect(await without("hello")).toBe("+PONG\r\n");
  expect(await without("auth")).toBe(
    "denied: Cannot log in, because the node accepts neither HELLO nor AUTH.",
  );
});

test("a remote visitor gains nothing from a connection over loopback", async () => {
  const rig = new Rig("requirepass secret");
  const remote = () => rig.visitor("default", "secret", stranger);
  expect(await remote().run(other, "PING")).toStartWith("denied: The node has no password");
  expect(await rig.visitor("default", "secret").run(other, "PING")).toBe("+PONG\r\n");
  rig.neighbour.sourceIp = "192.0.2.1";
  expect(await remote().run(other, "PING")).toBe("+PONG\r\n");
  rig.neighbour.sourceIp = "127.0.0.1";
  rig.neighbour.must("CONFIG SET requirepass secret");
  expect(await remote().run(other, "PING")).toBe("+PONG\r\n");
  expect(await remote().run(other, "DEBUG SLEEP 0")).toMatch(/^refused: .*local client/);
});

test("a batch has its database, or does not run", async () => {
  const rig = new Rig();
  const { run } = rig.visitor();
  expect(await run({ target: other, database: 3 }, "SET a 1")).toBe("+OK\r\n");
  expect(await run(other, "GET a")).toBe("$-1\r\n");
  expect(await run({ target: other, database: 99 }, "SET a 1")).toMatch(/^refused: .*out of range/);
  expect(rig.neighbour.must("INFO keyspace")).toMatch(/# Keyspace\r\ndb3:keys=1[^:]*$/);
  expect([await run(other), rig.neighbour.dialCount]).toEqual(["", 1]);
});

test("a transaction runs as one, or not at all", async () => {
  const rig = new Rig();
  rig.must("ACL SETUSER ann on >word +@all -multi ~*");
  const commands = ["MULTI", "INCR a", "EXEC"];
  expect(await rig.visitor().run(own, ...commands)).toBe("+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
  const outcome = await rig.visitor("ann", "word").run(own, ...commands);
  expect(outcome).toStartWith("refused: MULTI has failed: NOPERM");
  expect(rig.must("GET a")).toBe("$1\r\n1\r\n");
});

test("batches share a few connections, which end when they are idle", async () => {
  const rig = new Rig();
  const numbers = Array.from({ length: 20 }, (_, at) => String(at + 10));
  const results = await rig.visitor().runAll(numbers.map((it) => batchOf(other, `ECHO ${it}`)));
  expect(results).toEqual(numbers.map((it) => `$2\r\n${it}\r\n`));
  await rig.pass(dashboardIdleMsMax - tickMs);
  expect(rig.neighbour.clients).toHaveLength(dashboardSharedMax);
  await rig.pass(2 * tickMs);
  // Only the expiry of the session remains.
  expect([rig.neighbour.clients, rig.timerCount]).toEqual([[], 1]);
});

test("a hundred nodes answer one call, and idle connections make room for others", async () => {
  const rig = new Rig("http-max-connections 100");
  const { runAll } = rig.visitor();
  const ping = (first: number, length: number) =>
    runAll(Array.from({ length }, (_, at) => batchOf(`127.0.0.1:${first + at}`, "PING")));
  expect(await ping(7000, 100)).toEqual(Array(100).fill("+PONG\r\n"));
  const more = await ping(8000, 101);
  expect(more.pop()).toMatch(/^refused: .*http-max-connections/);
  expect(more).toEqual(Array(100).fill("+PONG\r\n"));
  await turns();
  expect(rig.neighbour.clients).toHaveLength(100);
});

test("a silent node is waited for once, and is back as soon as it answers", async () => {
  const rig = new Rig();
  const { run, runAll } = rig.visitor();
  rig.neighbour.isFrozen = true;
  const first = peek(runAll([...Array(7).fill(batchOf(other, "INCR a")), batchOf(own, "PING")]));
  await rig.pass(dashboardLoginMsMax);
  expect(first()).toBeUndefined();
  await rig.pass(tickMs);
  expect(first()).toEqual([...Array(7).fill(noAnswer), "+PONG\r\n"]);
  const second = peek(run(other, "INCR a"));
  await rig.pass(dashboardRetryMsMax);
  expect(second()).toBe(noAnswer);
  rig.neighbour.isFrozen = false;
  expect(await run(other, "INCR a")).toBe(":1\r\n");
});

test("replies have more time than a login, and `ask` has the time that it names", async () => {
  const rig = new Rig();
  const { run, visit } = rig.visitor();
  await Promise.all([run(other, "PING"), run(other, "PING"), run(other, "PING")]);
  expect(await visit.ask(other, [["ECHO", "a"]])).toMatchObject([{ type: "string", text: "a" }]);
  rig.neighbour.isFrozen = true;
  const asked = [undefined, 300, 30_000].map((ms) => peek(visit.ask(other, [["PING"]], ms)));
  const ended = async (milliseconds: number) => {
    await rig.pass(milliseconds);
    return asked.map((result) => result() !== undefined);
  };
  expect(await ended(dashboardReplyMsMax - tickMs)).toEqual([false, true, false]);
  expect(await ended(2 * tickMs)).toEqual([true, true, false]);
  expect(await ended(30_000)).toEqual([true, true, true]);
});

test("a line keeps its state and may block, apart from other batches", async () => {
  const rig = new Rig();
  const { run } = rig.visitor();
  const line = { target: other, line: "a" };
  await run(line, "SELECT 2");
  const popped = peek(run(line, "BLPOP list 0"));
  await rig.pass(dashboardReplyMsMax * 2);
  expect(await run({ target: other, line: "b" }, "RPUSH list no", "LLEN list")).toBe(
    ":1\r\n:1\r\n",
  );
  await run({ target: other, database: 2 }, "RPUSH list yes");
  await turns();
  expect(popped()).toEndWith("yes\r\n");
  const endless = peek(run(line, "BLPOP list 0"));
  await rig.pass(dashboardLineReplyMsMax + tickMs);
  expect([endless(), await run(line, "LLEN list")]).toEqual([noAnswer, ":1\r\n"]);
});

test("the loss of a line fails one batch, if the line had a state", async () => {
  const rig = new Rig();
  const { run } = rig.visitor();
  const lines = ["a", "b", "c"].map((line) => ({ target: own, line }));
  const onAll = (...commands: string[]) =>
    Promise.all(lines.map((it, at) => run(it, commands[at] ?? "PING")));
  await onAll("MULTI", "WATCH a");
  await rig.pass(dashboardLineIdleMsMax + tickMs);
  expect(rig.clients).toEqual([]);
  const lost = expect.stringMatching(/^silent: The connection was lost/);
  expect(await onAll()).toEqual([lost, lost, "+PONG\r\n"]);
  expect(await onAll()).toEqual(Array(3).fill("+PONG\r\n"));
});

test("a new line replaces an idle one, but none that waits", async () => {
  const rig = new Rig();
  const { run } = rig.visitor();
  await run({ target: own, line: "idle" }, "SELECT 1");
  for (let at = 0; at < dashboardLinesMax; at++)
    void run({ target: own, line: `${at}` }, "BLPOP a 0");
  await turns();
  expect(await run({ target: own, line: "more" }, "PING")).toStartWith(
    "refused: This session already has",
  );
  expect(rig.clients).toHaveLength(dashboardLinesMax);
});

test("the replies to a batch and to a call are bounded", async () => {
  const rig = new Rig();
  const { run, runAll } = rig.visitor();
  rig.must(`SETRANGE a ${Math.round(dashboardBatchBytesMax * 0.7)} x`);
  expect(await run(own, "GET a", "GET a")).toStartWith("too-long");
  const results = await runAll(Array(3).fill(batchOf(own, "GET a")));
  expect(results.map((it) => it.slice(0, 1)).sort()).toEqual(["$", "$", "t"]);
  expect(await run(own, "PING")).toBe("+PONG\r\n");
});

test("the garbage of replies is reported, because the runtime would let it grow", async () => {
  const rig = new Rig();
  const reported: number[] = [];
  rig.node.system.garbage!.add = (bytes) => void reported.push(bytes);
  const { visit } = rig.visitor();
  // The login leaves garbage of its own.
  await visit.ask(own, []);
  reported.length = 0;
  await visit.ask(own, [["PING"]]);
  await visit.ask(own, [["ECHO", "x".repeat(100_000)]]);
  await visit.ask(own, Array(200).fill(["PING"]));
  for (const bytes of reported.slice(1)) expect(bytes - reported[0]!).toBeGreaterThan(100_000);
  expect(reported).toHaveLength(3);
});

test("all garbage is collected once, when the last connection has ended", async () => {
  const rig = new Rig();
  let count = 0;
  rig.node.system.garbage!.collectAll = () => void count++;
  await rig.visitor().run(own, "PING");
  await rig.pass(dashboardIdleMsMax - tickMs);
  expect(count).toBe(0);
  await rig.pass(dashboardIdleMsMax);
  expect(count).toBe(1);
});

test("the own node keeps to maxclients, and replies only when the write is safe", async () => {
  const rig = new Rig("maxclients 1");
  const { run } = rig.visitor();
  expect(await run(own, "PING")).toMatch(/^silent: .*max number of clients/);
  rig.must("CONFIG SET maxclients 10");
  await run(own, "PING");
  const { barrier } = rig.node.journal;
  const synced: boolean[] = [];
  let works = true;
  barrier.isActive = true;
  barrier.log = { isDirty: true, hasFailed: false, syncNow: () => synced.push(works) > 0 && works };
  expect([await run(own, "INCR n"), synced]).toEqual([":1\r\n", [true]]);
  works = false;
  barrier.noteWriter(rig.clients[0]!);
  expect(await run(own, "INCR n")).toBe("silent: The node cannot write its append-only file.");
});

test.each(["off", "resetpass"])(
  "after %s at another node, open connections run nothing there",
  async (rule) => {
    const rig = new Rig();
    for (const node of [rig, rig.neighbour]) node.must("ACL SETUSER ann on >pass ~* +@all");
    const { runAll } = rig.visitor("ann", "pass");
    const target = "127.0.0.1:7000";
    const batches = (...commands: string[][]) => [
      { target, commands: [["INCR", "n"]] },
      { target, line: "a", commands: [["INCR", "n"]] },
      { target, line: "b", commands },
    ];
    await runAll(batches(["MULTI"], ["INCR", "n"]));
    rig.neighbour.must(`ACL SETUSER ann ${rule}`);
    for (const result of await runAll(batches(["EXEC"])))
      expect(result).toContain("does not accept");
    expect(rig.neighbour.must("INCR n")).toBe(":3\r\n");
  },
);

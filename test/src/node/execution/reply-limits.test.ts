import { expect, test } from "bun:test";
import { Region, replyTooLarge, Stat } from "../../../../assembly/abi.ts";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { encodeCommand } from "../../../support/clients/resp-client.ts";
import { largeReplies } from "../../../support/samples/large-replies.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
import { MIB } from "../../../support/servers/peak-memory.ts";

const refusal = `-${replyTooLarge}\r\n`;
const manyKeys = " big".repeat(100);

/** A node with a value of 1 MB, on which 2 MB are the output limit, or all that is left for clients. */
function start(limit: "own" | "memory" | "none") {
  const node = wholeNode();
  const admin = linkClient(node);
  admin.say("SETRANGE big 999999 x");
  if (limit === "own") admin.say('CONFIG SET client-output-buffer-limit "normal 2mb 0 0"');
  if (limit === "memory") Object.defineProperty(node.limits, "roomBytes", { value: 2 * MIB });
  const peak = () => node.engine.counters.stat(Stat.PeakMemory) / MIB;
  return { node, admin, user: linkClient(node), peak };
}

test.each(["own", "memory"] as const)("no reply is built beyond the limit: %s", (limit) => {
  const { node, admin, peak } = start(limit);
  for (const { name, prepare, ask, isOfData } of largeReplies) {
    if (isOfData) continue;
    admin.say("FLUSHALL");
    const user = linkClient(node);
    for (const command of [...prepare(100), ...ask(100)])
      node.execution.receive(user.client, encodeCommand(command));
    const outcome = [name, user.client.closed, user.say().endsWith(refusal), peak() < 16];
    expect(outcome).toEqual([name, limit === "own", limit === "memory", true]);
    if (limit === "memory") expect(user.say("PING")).toBe("+PONG\r\n");
  }
});

test("a client beyond its limit runs no further command, but its transaction is whole", () => {
  const { admin, user } = start("own");
  const lines = [
    "MULTI",
    "INCR n",
    `MGET${manyKeys}`,
    "SUBSCRIBE a",
    "LASTSAVE",
    "UNSUBSCRIBE",
    "INCR n",
    "EXEC",
    "INCR n",
  ];
  expect(user.say(lines.join("\r\n"))).toBe("");
  expect(user.client.closed).toBe(true);
  expect(admin.say("GET n")).toBe("$1\r\n2\r\n");
  expect(admin.say("INFO stats")).toContain("client_output_buffer_limit_disconnections:1\r");
});

test("without memory, each command of a transaction still has its own reply", () => {
  const { user } = start("memory");
  user.say("MULTI\r\nSET first 1");
  user.say(`${"GETRANGE big 0 999\r\n".repeat(4000)}INCR n\r\nINCR big\r\nCLIENT GETNAME`);
  const rest = user.say("EXEC").replaceAll(`$1000\r\n${"\0".repeat(1000)}\r\n`, ".");
  expect(rest).toContain(refusal);
  const end = ":1\r\n-ERR value is not an integer or out of range\r\n$-1\r\n";
  expect(rest.replaceAll(refusal, ".")).toBe(`*4004\r\n+OK\r\n${".".repeat(4000)}${end}`);
});

test.each([
  ["memory", 5_000_000],
  ["own", 5_000_000],
  ["own", 2.5 * MIB],
] as const)("a transaction does not delete what it could not reply: %s, %d", (limit, bytes) => {
  const { admin, user } = start(limit);
  admin.say(`SETRANGE big ${bytes - 1} x`);
  const reply = user.say("MULTI\r\nGET big\r\nDEL big\r\nINCR n\r\nEXEC");
  expect(user.client.closed).toBe(limit === "own");
  if (limit === "memory") expect(reply.match(/-OOM not executed/g)).toHaveLength(2);
  expect(admin.say("STRLEN big\r\nEXISTS n")).toBe(`:${bytes}\r\n:0\r\n`);
  expect(admin.say("MULTI\r\nINCR n\r\nEXEC")).toEndWith("*1\r\n:1\r\n");
});

test("a transaction goes on after a refused reply if it has published, or only reads", () => {
  const { user } = start("memory");
  expect(user.say(`MULTI\r\nPUBLISH a b\r\nMGET${manyKeys}\r\nINCR n\r\nEXEC`)).toEndWith(":1\r\n");
  expect(user.say(`MULTI\r\nMGET${manyKeys}\r\nEXISTS big\r\nEXEC`)).toEndWith(":1\r\n");
});

test("what a command removes is replied although memory is short", () => {
  const { user } = start("memory");
  user.say("SETRANGE big 4999999 x");
  expect(user.say("GET big")).toBe(refusal);
  expect(user.say("GETDEL big").length).toBeGreaterThan(5_000_000);
});

test("SET with GET is refused before it replaces a value that cannot be replied", () => {
  const { user } = start("memory");
  user.say("SETRANGE big 4999999 x");
  expect([user.say("SET big new GET"), user.say("STRLEN big")]).toEqual([refusal, ":5000000\r\n"]);
});

test("a script that has written gets its result although memory is short", () => {
  const { user } = start("memory");
  user.say("SETRANGE big 4999999 x");
  const reply = user.say(`EVAL "return redis.call('GETDEL', KEYS[1])" 1 big`);
  expect(reply.length).toBeGreaterThan(5_000_000);
  const readOnly = `EVAL "return string.rep('x', 5000000)" 0`;
  expect(user.say(readOnly)).toBe(refusal);
});

test("a script may read more than its caller may get, but not more than memory holds", () => {
  const script = `EVAL "return #redis.call('MGET', unpack(KEYS))" 6${" big".repeat(6)}`;
  expect(start("own").user.say(script)).toBe(":6\r\n");
  expect(start("memory").user.say(script)).toStartWith(`-${replyTooLarge}`);
});

test("a link's own limit applies, and the link is told", () => {
  const { user, peak } = start("none");
  let told = 0;
  Object.assign(user.client.link, { replyRoom: 2 * MIB, onReplyTooLarge: () => told++ });
  expect([user.say(`MGET${manyKeys}`), user.client.closed, told]).toEqual(["", true, 1]);
  expect(peak()).toBeLessThan(16);
});

test("a client that another node forwards gets an error, and stays", () => {
  const { user } = start("own");
  Object.assign(user.client, { isForwarded: true });
  expect(user.say(`PING\r\nMGET${manyKeys}\r\nPING`)).toBe(`+PONG\r\n${refusal}+PONG\r\n`);
});

test("a client without replies is not closed for them", () => {
  const { user } = start("own");
  expect(user.say("CLIENT REPLY SKIP\r\nMGET big big big big big\r\nPING")).toBe("+PONG\r\n");
});

test("a woken client is closed for its own reply, not the one that woke it", () => {
  const { node, admin, user } = start("own");
  user.say("BLPOP jobs 0");
  node.execution.receive(admin.client, encodeCommand(["RPUSH", "jobs", latin1("x".repeat(4e6))]));
  expect([admin.say(), admin.client.closed, user.client.closed]).toEqual([":1\r\n", false, true]);
});

test("CLIENT LIST stops repeating a client at the limit", () => {
  const { user } = start("memory");
  user.say(`CLIENT SETNAME ${"n".repeat(1000)}`);
  expect(user.say(`CLIENT LIST ID${` ${user.client.id}`.repeat(30_000)}`)).toBe(refusal);
});

test("XREADGROUP leaves the entries that do not fit for the next call", () => {
  const { user } = start("memory");
  user.say("XGROUP CREATE s g 0 MKSTREAM");
  for (let count = 0; count < 80; count++) user.say(`XADD s * field ${"x".repeat(50_000)}`);
  const read = () => user.say("XREADGROUP GROUP g c NOACK STREAMS s >").split("field").length - 1;
  expect(read() + read()).toBe(80);
});

test("a client does not wait between EXEC and its commands, wherever the region is full", () => {
  const { admin, user } = start("none");
  Object.assign(user.client.link, { pendingBytes: 32 * MIB });
  const length = Region.FlushAt - `$${Region.FlushAt}\r\n\r\n+OK\r\n+QUEUED\r\n`.length;
  const replies = user.say(`GETRANGE big 1 ${length}\r\nMULTI\r\nINCR n\r\nEXEC`);
  expect([replies.slice(Region.FlushAt), admin.say("INCR n")]).toEqual(["*1\r\n:1\r\n", ":2\r\n"]);
});

test("a subscriber gets its own short message although no memory is left", () => {
  const { node, user } = start("none");
  user.say("HELLO 3\r\nSUBSCRIBE news");
  Object.defineProperty(node.limits, "roomBytes", { value: 0 });
  expect(user.say("PUBLISH news 1")).toStartWith(":1\r\n>3\r\n");
});

test("a long value is sent from its place to a forwarding node, too", () => {
  const { user } = start("none");
  let lengths: number[] = [];
  Object.assign(user.client.link, { sendParts: (_memory, parts) => (lengths = parts) });
  user.say("HELLO 2 SETNAME atoll-plain-1\r\nGET big");
  expect(lengths).toContain(1_000_000);
});

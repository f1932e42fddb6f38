import { beforeEach, expect, test } from "bun:test";
import { replyTooLarge } from "../../../../assembly/abi.ts";
import {
  forwardedFlushMsMax,
  forwardedInputBytesMax,
  leavingClientsMax,
  readAheadBytesMax,
} from "../../../../src/base/limits.ts";
import { bulkOf, commandOf, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const value = "v".repeat(50_000);

test("a client is not read while its owner is slow, unless it may be waiting to be read", async () => {
  await rig.say(client, "GET a", "PING", ...Array(readAheadBytesMax / 4).fill("PING"));
  expect(client.isPaused).toBe(true);
  client.pendingBytes = 1;
  await rig.say(client, "PING");
  expect(client.isPaused).toBe(false);
});

test("a retired client gets the replies of the commands that have begun, and begins no other", async () => {
  await rig.say(client, "INCR a");
  client.client.retire();
  await rig.say(client, "PING");
  expect(client.isClosed).toBe(false);
  await rig.answer("A", ":1\r\n");
  expect([client.say(), client.isClosed]).toEqual([":1\r\n", true]);
});

test.each([
  ["MULTI", "DISCARD"],
  ["SUBSCRIBE news", "UNSUBSCRIBE"],
])("a client that is retired after %s stays until %s", async (first, last) => {
  await rig.say(client, first);
  client.client.retire();
  await rig.say(client, "PING");
  expect(client.isClosed).toBe(false);
  await rig.say(client, last);
  expect(client.isClosed).toBe(true);
});

test("a retired client keeps its WATCH, which a new connection would lack", async () => {
  await rig.say(client, "WATCH a");
  client.client.retire();
  await rig.answer("A", "+OK\r\n");
  await rig.say(client, "PING");
  expect(client.isClosed).toBe(false);
  await rig.say(client, "UNWATCH");
  expect(client.isClosed).toBe(true);
});

test("a subscriber in RESP3 is retired, because it can run any command", async () => {
  await rig.say(client, "HELLO 3");
  await rig.say(client, "SUBSCRIBE news");
  client.client.retire();
  await rig.say(client, "PING");
  expect(client.isClosed).toBe(true);
});

test("waiting input counts for maxmemory-clients", async () => {
  rig.admin("CONFIG SET maxmemory-clients 200kb");
  const other = rig.open();
  await rig.say(client, "MULTI", ...Array(5).fill(`SET a ${value}`));
  expect([client.isClosed, other.isClosed]).toEqual([true, false]);
});

test.each([
  ["replies behind a slow one", ["GET b", "GET a", "GET a", "GET a"], ""],
  ["the parts of MGET", ["MGET a a a b"], "*1\r\n"],
])("%s count as the client's output", async (_, lines, header) => {
  rig.admin("CONFIG SET maxmemory-clients 140000");
  await rig.say(client, ...lines);
  await rig.answer("A", (header + bulkOf(value)).repeat(2));
  expect(client.isClosed).toBe(false);
  await rig.answer("A", header + bulkOf(value));
  expect([client.isClosed, rig.node.clients.memory.bytes]).toEqual([true, 0]);
});

test("client-output-buffer-limit bounds a reply before it is whole, and all that are unread", async () => {
  rig.admin('CONFIG SET client-output-buffer-limit "normal 60000 0 0"');
  await rig.say(client, "GET a", "GET a");
  await rig.answer("A", bulkOf(value + value));
  await rig.pass(forwardedFlushMsMax);
  expect(client.say()).toStartWith("-ERR The reply is larger than 60000 bytes");
  client.pendingBytes = 60_000;
  await rig.answer("A", ":1\r\n");
  expect(client.isClosed).toBe(true);
});

test("a command of several steps sends nothing after its client has left", async () => {
  await rig.say(client, "KEYS *");
  rig.end("B").reply("*0\r\n");
  client.destroy();
  await rig.settle();
  expect(rig.ends.length).toBe(1);
});

test("a client that waits for an owner is not idle", async () => {
  await rig.say(client, "BLPOP a 0");
  rig.node.clock.monotonicMs = () => 1e9;
  await rig.pass(1000);
  expect([...rig.node.clients].map(({ lastActiveMs }) => lastActiveMs)).toEqual([1e9]);
});

test.each([
  ["GET a", [["A", `$900000\r\n${"v".repeat(150_000)}`]]],
  [
    "MGET b a",
    [
      ["B", `*1\r\n${bulkOf(value)}`],
      ["A", `*1\r\n$900000\r\n${value}${value}`],
    ],
  ],
  [
    "KEYS *",
    [
      ["B", `*1\r\n${bulkOf(value)}`],
      ["C", `*1\r\n$900000\r\n${value}${value}`],
    ],
  ],
  [`MGET ${"a ".repeat(20)}b`, [["A", `*1\r\n${bulkOf("v".repeat(9000))}`.repeat(20)]]],
])(
  "the reply to %s is dropped at the link's limit, before it is complete",
  async (line, replies) => {
    let reports = 0;
    Object.assign(client, { replyRoom: 140_000, onReplyTooLarge: () => reports++ });
    await rig.say(client, line);
    for (const [id, text] of replies) await rig.answer(id, text);
    expect([reports, client.isClosed, rig.node.clients.memory.bytes]).toEqual([1, true, 0]);
  },
);

test("half of a reply that must wait counts as the client's output", async () => {
  await rig.say(client, "GET b", "GET a");
  await rig.answer("A", `$900000\r\n${value}`);
  const [{ link }] = rig.node.clients;
  expect([link.pendingBytes, rig.node.clients.memory.bytes]).toEqual([
    value.length + 9,
    value.length + 9 + 2 * commandOf("GET", "a").length,
  ]);
});

test.each(["GET a", "DBSIZE"])("a fault in forwarding %s ends only its client", async (line) => {
  const other = rig.open();
  rig.owners.get = () => {
    throw new Error("a bug");
  };
  await rig.say(client, line);
  expect([client.isClosed, await rig.say(other, "PING")]).toEqual([true, "+PONG\r\n"]);
});

test("commands on their way count as memory, and their number shrinks when that is short", async () => {
  const upload = (link: SlowLink) => {
    link.sendText(commandOf("SET", "a", value).repeat(40));
    return rig.settle().then(() => rig.end("A").take().length);
  };
  expect(await upload(client)).toBe(Math.ceil(forwardedInputBytesMax / value.length));
  expect(rig.node.clients.memory.bytes).toBeGreaterThan(40 * value.length);
  rig.node.clients.memory.add(rig.node.limits.shareBytes * 0.6);
  expect(await upload(rig.open())).toBe(1);
});

test("a merged reply is refused if memory has no room for its copies", async () => {
  const { clients, limits } = rig.node;
  while (limits.roomBytes > 4_000_000) clients.memory.add(100_000);
  await rig.say(client, `MGET ${"a ".repeat(40)}b`);
  await rig.answer("A", `*1\r\n${bulkOf(value)}`.repeat(40));
  await rig.answer("B", "*1\r\n$-1\r\n");
  expect(client.say().slice(0, 200)).toBe(`-${replyTooLarge}\r\n`);
});

test("clients that give up on a frozen owner do not pile up", async () => {
  for (let count = 0; count < 5 * leavingClientsMax; count++) {
    const impatient = rig.open();
    await rig.say(impatient, "SET a 1");
    impatient.client.onInputEnd();
  }
  await rig.pass(200, 100);
  expect(rig.node.clients.connectionCount).toBe(1 + leavingClientsMax);
});

test("many clients that have left keep their writes while these advance without replies", async () => {
  const writes = Array(500).fill("SET a 1");
  for (let count = 0; count < 2 * leavingClientsMax; count++) {
    const sender = rig.open();
    await rig.say(sender, "CLIENT REPLY OFF", ...writes);
    sender.client.onInputEnd();
  }
  let arrived = 0;
  for (let cron = 0; cron < 5; cron++) {
    await rig.pass(100);
    for (const end of rig.ends) {
      const { length } = end.take();
      arrived += length;
      end.reply("+OK\r\n".repeat(length));
    }
  }
  expect(arrived).toBe(2 * leavingClientsMax * writes.length);
});

import { beforeEach, expect, test } from "bun:test";
import {
  forwardedBacklogBytesMax,
  forwardedFlushMsMax,
  forwardLossesMax,
  movingCautionMs,
  repliesAheadBytesMax,
} from "../../../../src/base/limits.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import {
  bulkOf,
  commandOf,
  redirection,
  type SlowLink,
  SpreadRig,
} from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const down = "-CLUSTERDOWN The cluster is down\r\n";
const large = bulkOf("v".repeat(100_000));

test("a write with an unknown fate closes the client after the earlier replies, and nothing follows it", async () => {
  await rig.say(client, "GET b", "INCR a");
  rig.end("A").cut();
  await rig.say(client, "INCR a");
  expect(rig.ends.length).toBe(2);
  await rig.answer("B", ":1\r\n");
  expect([client.say(), client.isClosed]).toEqual([":1\r\n", true]);
  expect(rig.spread.counts.unknownFates).toBe(1);
});

test("a write is repeated if its link ends before the login", async () => {
  rig.logins = "manual";
  await rig.say(client, "INCR a");
  expect(rig.end("A").take()).toEqual([
    "AUTH default ",
    "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me",
  ]);
  rig.logins = "accepted";
  rig.end("A").cut();
  await rig.settle();
  expect(await rig.answer("A", ":1\r\n")).toEqual(["INCR a"]);
  expect(client.say()).toBe(":1\r\n");
});

test("a read is repeated, but not for ever if it ends each link", async () => {
  await rig.say(client, "GET a");
  for (let losses = 0; losses < forwardLossesMax; losses++) {
    expect([rig.end("A").take(), client.isClosed]).toEqual([["GET a"], false]);
    rig.end("A").cut();
    await rig.settle();
  }
  expect(client.isClosed).toBe(true);
});

test("a read that has overtaken a refused write is repeated after it", async () => {
  await rig.say(client, "INCR a", "GET a", "INCR {a}other");
  await rig.answer("A", `${down}:0\r\n:7\r\n`);
  expect(await rig.answer("A", ":1\r\n")).toEqual(["INCR a"]);
  expect(await rig.answer("A", ":1\r\n")).toEqual(["GET a"]);
  expect(client.say()).toBe(":1\r\n:1\r\n:7\r\n");
});

test("a write that has overtaken one on its key closes the client", async () => {
  await rig.say(client, "RPUSH a 1", "RPUSH a 2");
  await rig.answer("A", `${down}:1\r\n`);
  expect([client.say(), client.isClosed, rig.end("A").take()]).toEqual(["", true, []]);
});

test("a redirection to an address that the bus does not know is not followed", async () => {
  await rig.say(client, "GET a");
  await rig.answer("A", "-MOVED 15495 host:9\r\n");
  await rig.answer("A", redirection("ASK", "a", "B"));
  expect(await rig.answer("B", "+OK\r\n:1\r\n")).toEqual(["ASKING", "GET a"]);
  expect([client.say(), rig.ends.length]).toEqual([":1\r\n", 2]);
});

test("the short reply to a write arrives, however much is unread", async () => {
  await rig.say(client, "SET a 1");
  client.pendingBytes = forwardedBacklogBytesMax + 1;
  await rig.answer("A", "+OK\r\n");
  expect([client.say(), client.isClosed]).toEqual(["+OK\r\n", false]);
});

test("a long reply leaves in pieces, and its link pauses until the client has read them", async () => {
  await rig.say(client, "LPOP a");
  client.pendingBytes = 1;
  await rig.answer("A", large.slice(0, 50_000));
  expect([client.say(), rig.end("A").isPaused]).toEqual([large.slice(0, 50_000), true]);
  expect(rig.node.clients.memory.bytes).toBe(commandOf("LPOP", "a").length);
  client.drain();
  expect(rig.end("A").isPaused).toBe(false);
  await rig.answer("A", large.slice(50_000));
  expect(client.say()).toBe(large.slice(50_000));
});

test("a long reply waits at its owner while an earlier one is missing", async () => {
  await rig.say(client, "GET b", "GET a");
  await rig.answer("A", large.slice(0, 50_000));
  expect([client.say(), rig.end("A").isPaused]).toEqual(["", true]);
  await rig.answer("B", ":1\r\n");
  expect(rig.end("A").isPaused).toBe(false);
  await rig.answer("A", large.slice(50_000));
  expect(client.say()).toBe(`:1\r\n${large}`);
});

test("short replies wait at their owner only when very many are unread", async () => {
  await rig.say(client, "GET a", "GET a", "GET a");
  for (const unread of [repliesAheadBytesMax, repliesAheadBytesMax + 1]) {
    client.pendingBytes = unread;
    await rig.answer("A", ":1\r\n");
    expect(rig.end("A").isPaused).toBe(unread > repliesAheadBytesMax);
  }
});

test("a paused link continues when an earlier command must be sent again", async () => {
  await rig.say(client, "GET b", "GET a");
  await rig.answer("A", large.slice(0, 50_000));
  await rig.answer("B", down);
  expect(rig.end("A").isPaused).toBe(false);
  await rig.answer("A", large.slice(50_000));
  expect(await rig.answer("B", ":1\r\n")).toEqual(["GET b"]);
  expect(client.say()).toBe(`:1\r\n${large}`);
});

test("a read whose reply has left in part is not repeated", async () => {
  await rig.say(client, "GET a");
  await rig.answer("A", large.slice(0, 50_000));
  rig.end("A").cut();
  await rig.settle();
  expect([client.say(), client.isClosed, rig.ends.length]).toEqual([
    large.slice(0, 50_000),
    true,
    1,
  ]);
});

test("a message waits for the end of a reply that leaves in pieces", async () => {
  await rig.say(client, "HELLO 3", "SUBSCRIBE news", "GET a");
  await rig.answer("A", large.slice(0, 50_000));
  rig.admin("PUBLISH news hello");
  await rig.settle();
  await rig.answer("A", large.slice(50_000));
  expect(client.say()).toBe(`${large}>3\r\n${["message", "news", "hello"].map(bulkOf).join("")}`);
});

test("a long reply that must wait is fetched again if too much is unread, and no write starts meanwhile", async () => {
  await rig.say(client, "GET b", "GET a");
  client.pendingBytes = repliesAheadBytesMax + 1;
  await rig.answer("A", large.slice(0, 50_000));
  client.drain();
  await rig.answer("B", ":0\r\n");
  await rig.say(client, "DEL a");
  expect(await rig.answer("A", large.slice(50_000))).toEqual([]);
  expect(await rig.answer("A", large)).toEqual(["GET a"]);
  expect(await rig.answer("A", ":1\r\n")).toEqual(["DEL a"]);
  expect(client.say()).toBe(`${large}:1\r\n`);
});

test("a long reply to a write that must wait closes a client that has too much unread", async () => {
  await rig.say(client, "GET b", "LPOP a");
  client.pendingBytes = forwardedBacklogBytesMax + 1;
  await rig.answer("A", large);
  await rig.answer("B", ":0\r\n");
  expect(client.isClosed).toBe(true);
});

test("the replies to one pipeline leave together, unless a shard is slow", async () => {
  await rig.say(client, "GET a", "GET b", "GET c");
  await rig.answer("A", ":1\r\n");
  await rig.answer("B", ":2\r\n");
  expect(client.say()).toBe("");
  await rig.pass(forwardedFlushMsMax);
  expect(client.say()).toBe(":1\r\n:2\r\n");
  await rig.say(client, "GET a");
  await rig.answer("C", ":3\r\n");
  expect(client.say()).toBe(":3\r\n");
});

test("a command for a new owner waits for those that are on their way to the old one", async () => {
  await rig.say(client, "RPUSH a 1");
  rig.owners.set(keyHashSlot("a"), "B");
  await rig.say(client, "RPUSH a 2");
  await rig.answer("A", redirection("MOVED", "a", "B"));
  expect(await rig.answer("B", ":1\r\n")).toEqual(["RPUSH a 1"]);
  expect(await rig.answer("B", ":2\r\n")).toEqual(["RPUSH a 2"]);
  expect(client.say()).toBe(":1\r\n:2\r\n");
});

test("a write may pass the refused part of an MSET that has another key", async () => {
  await rig.say(client, "MSET {a}new 1 c 1", "INCR {a}old");
  await rig.answer("C", "+OK\r\n");
  await rig.answer("A", `${redirection("ASK", "a", "B")}:2\r\n`);
  await rig.answer("B", "+OK\r\n+OK\r\n");
  expect([client.say(), client.isClosed]).toEqual(["+OK\r\n:2\r\n", false]);
});

test("once a slot is known to move key by key, writes that may depend on each other go one at a time", async () => {
  const renames = ["RENAME {a}1 {a}2", "RENAME {a}3 {a}4"];
  await rig.say(client, "GET a");
  await rig.answer("A", redirection("ASK", "a", "B"));
  await rig.answer("B", "+OK\r\n:1\r\n");
  await rig.say(client, ...renames);
  for (const line of renames) expect(await rig.answer("A", "+OK\r\n")).toEqual([line]);
  await rig.pass(movingCautionMs + 1, movingCautionMs + 1);
  await rig.say(client, ...renames);
  expect(rig.end("A").take()).toEqual(renames);
});

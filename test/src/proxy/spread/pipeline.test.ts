import { beforeEach, expect, test } from "bun:test";
import {
  forwardedBacklogBytesMax,
  forwardLossesMax,
  repliesAheadBytesMax,
} from "../../../../src/base/limits.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import {
  bulkOf,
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

test("a read is repeated, but not for ever if it ends each link that others share", async () => {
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

test("a long reply is fetched again when the client has read, and no write starts meanwhile", async () => {
  await rig.say(client, "GET a");
  client.pendingBytes = repliesAheadBytesMax + 1;
  await rig.answer("A", large.slice(0, 50_000));
  client.drain();
  await rig.say(client, "DEL a");
  expect(await rig.answer("A", large.slice(50_000))).toEqual([]);
  expect(await rig.answer("A", large)).toEqual(["GET a"]);
  expect(await rig.answer("A", ":1\r\n")).toEqual(["DEL a"]);
  expect(client.say()).toBe(`${large}:1\r\n`);
});

test("a long reply to a write closes a client that has too much unread", async () => {
  await rig.say(client, "LPOP a");
  client.pendingBytes = forwardedBacklogBytesMax + 1;
  await rig.answer("A", large);
  expect(client.isClosed).toBe(true);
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

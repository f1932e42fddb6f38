import { beforeEach, expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { feedRefusedMs, feedReplyMsMax } from "../../../../src/base/limits.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import {
  commandOf,
  ownerIds,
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

const channel = "__keyevent@0__:set";
const message = commandOf("message", channel, "k");

async function listen() {
  await rig.say(client, `SUBSCRIBE ${channel}`);
  for (const id of ownerIds) await rig.answer(id, commandOf("subscribe", channel, "1"));
  expect(client.say()).toContain("subscribe");
}

test("this node's own events pass from the moment when it is a primary", async () => {
  await listen();
  for (const isPrimary of [false, true, false]) {
    rig.isPrimary = isPrimary;
    rig.node.publisher.publish(latin1(channel), latin1("k"));
    expect(await rig.say(client)).toBe(isPrimary ? message : "");
  }
});

test("a client is closed if a node that stays a primary has ended its feed", async () => {
  await listen();
  rig.end("A").cut();
  await rig.pass(100);
  expect(client.isClosed).toBe(false);
  await rig.answer("A", commandOf("subscribe", channel, "1") + message);
  expect([client.say(), client.isClosed]).toEqual(["", true]);
  await rig.expectNothingLeft();
});

test("a subscription is made again when a node is a primary again, and ends with the client's", async () => {
  await listen();
  rig.end("A").cut();
  for (let slot = 10_000; slot < 16_384; slot++) rig.owners.set(slot, "C");
  await rig.pass(100);
  rig.owners.clear();
  await rig.pass(100);
  const sent = await rig.answer("A", commandOf("subscribe", channel, "1") + message);
  expect([sent, client.say()]).toEqual([[`subscribe ${channel}`], message]);
  await rig.say(client, "UNSUBSCRIBE");
  await rig.pass(100);
  expect(rig.ends.filter(({ isClosed }) => !isClosed)).toEqual([]);
});

test("a shard channel follows its slot", async () => {
  await rig.say(client, "SSUBSCRIBE a");
  await rig.answer("A", redirection("MOVED", "a", "B"));
  rig.owners.set(keyHashSlot("a"), "B");
  await rig.pass(100);
  await rig.answer("B", commandOf("ssubscribe", "a", "1") + commandOf("smessage", "a", "hello"));
  expect(client.say()).toMatch(/^\*3\r\n\$10\r\nssubscribe.*smessage.*hello\r\n$/s);
});

test("a refused login lets no message through, and is not tried at every turn", async () => {
  rig.logins = "manual";
  await rig.say(client, "SSUBSCRIBE a");
  const messages = commandOf("ssubscribe", "a", "1") + commandOf("smessage", "a", "secret");
  await rig.answer("A", `-WRONGPASS no\r\n${messages}`);
  await rig.pass(feedRefusedMs - 100, 100);
  expect([client.say().includes("secret"), rig.ends.length]).toEqual([false, 1]);
  await rig.pass(200, 100);
  expect(rig.ends.length).toBe(2);
});

test("a user gets no feed for channels that it may not use", async () => {
  rig.admin("ACL SETUSER app on nopass resetchannels &news +@all");
  const replies = await rig.say(
    rig.open({ user: "app" }),
    "PSUBSCRIBE *",
    "SSUBSCRIBE a",
    `SUBSCRIBE ${channel}`,
  );
  expect([replies.match(/^-NOPERM/gm)?.length, rig.ends]).toEqual([3, []]);
});

test("a subscriber that does not read is closed at its limit", async () => {
  await listen();
  client.pendingBytes = 33 * 1024 * 1024;
  await rig.answer("A", message);
  expect([client.isClosed, rig.end("B").isClosed]).toEqual([true, true]);
});

test("neither a new subscription nor each cron looks at all earlier ones", async () => {
  const names = Array.from({ length: 3000 }, (_, at) => `{a}${at}`);
  const confirmation = (name: string) =>
    `*3\r\n$10\r\nssubscribe\r\n$${name.length}\r\n${name}\r\n:1\r\n`;
  await rig.say(client, `SSUBSCRIBE ${names.join(" ")}`);
  await rig.answer("A", names.map(confirmation).join(""));
  await rig.pass(100);
  const { slots } = rig.node.engine;
  const states = slots.statesView();
  let looks = 0;
  slots.statesView = () => {
    looks++;
    return states;
  };
  await rig.say(client, "SSUBSCRIBE a");
  await rig.pass(100);
  expect([rig.end("A").take(), looks]).toEqual([["ssubscribe a"], 1]);
});

/** Lets a further client join the feeds. The owners answer the check of its login. */
async function join(reply = "*0\r\n") {
  const other = rig.open();
  rig.logins = "manual";
  await rig.say(other, `SUBSCRIBE ${channel}`);
  for (const id of ownerIds) {
    await rig.answer(id, reply === "*0\r\n" ? "+OK\r\n*0\r\n" : reply);
    await rig.answer(id, reply);
  }
  expect(other.say()).toContain("subscribe");
  return other;
}

test("clients share a subscription, which ends with the last of them", async () => {
  await listen();
  const feed = rig.end("A");
  const other = await join();
  feed.reply(message);
  expect([feed.take(), client.say(), other.say()]).toEqual([[], message, message]);
  client.destroy();
  feed.reply(message);
  expect([feed.take(), other.say()]).toEqual([[], message]);
  other.destroy();
  expect(feed.isClosed).toBe(true);
  await rig.expectNothingLeft();
});

test("a subscriber that does not read is closed alone", async () => {
  await listen();
  const feed = rig.end("A");
  const other = await join();
  client.pendingBytes = 33 * 1024 * 1024;
  feed.reply(message + message);
  expect([client.isClosed, other.say()]).toEqual([true, message + message]);
});

test("a client whose login an owner refuses does not join its feed", async () => {
  await listen();
  const feed = rig.end("A");
  const other = await join("-WRONGPASS no\r\n");
  feed.reply(message);
  expect([client.say(), other.say()]).toEqual([message, ""]);
});

test("a refused unsubscription is not taken as the answer to another client's subscription", async () => {
  await listen();
  const feed = rig.end("A");
  await rig.say(client, "SSUBSCRIBE a");
  await rig.answer("A", commandOf("ssubscribe", "a", "1"));
  const other = await join();
  client.destroy();
  await rig.say(other, "SSUBSCRIBE {a}2");
  expect(feed.take()).toEqual(["sunsubscribe a", "ssubscribe {a}2"]);
  feed.reply(redirection("MOVED", "a", "B"));
  expect(await rig.say(other)).toBe("");
  feed.reply(commandOf("ssubscribe", "{a}2", "1"));
  expect(await rig.say(other)).toContain("ssubscribe");
  feed.reply(commandOf("smessage", "{a}2", "hello"));
  expect(other.say()).toContain("hello");
});

test("an owner's cancellation is not taken as the answer to an unsubscription", async () => {
  await listen();
  const feed = rig.end("A");
  const other = await join();
  await rig.say(client, "SSUBSCRIBE a");
  await rig.say(other, "SSUBSCRIBE {a}2");
  feed.reply(commandOf("ssubscribe", "a", "1") + commandOf("ssubscribe", "{a}2", "2"));
  await rig.settle();
  client.destroy();
  await rig.settle();
  expect(feed.take().at(-1)).toBe("sunsubscribe a");
  feed.reply(commandOf("sunsubscribe", "{a}2", "1") + commandOf("sunsubscribe", "a", "0"));
  await rig.pass(100);
  expect(feed.take()).toEqual(["ssubscribe {a}2"]);
});

test("a user who may not unsubscribe leaves no subscription on the owner", async () => {
  rig.admin("ACL SETUSER app on nopass allchannels +ssubscribe");
  const clients = [rig.open({ user: "app" }), rig.open({ user: "app" })];
  for (const each of clients) await rig.say(each, "SSUBSCRIBE a");
  expect(rig.ends.map((end) => end.take())).toEqual([["ssubscribe a"], ["ssubscribe a"]]);
  clients[0]?.destroy();
  expect(rig.ends.map(({ isClosed }) => isClosed)).toEqual([true, false]);
});

test("a subscription that waits for a slow owner costs the other clients no message", async () => {
  await listen();
  const feed = rig.end("A");
  const other = await join();
  await rig.say(other, "SSUBSCRIBE a");
  await rig.pass(2 * rig.node.configuration.get("cluster-node-timeout"));
  feed.reply(message);
  expect([client.say(), other.say()]).toEqual([message, message]);
});

test("a client is closed if its feed has timed out", async () => {
  await listen();
  await rig.say(await join(), "SSUBSCRIBE a");
  rig.logins = "accepted";
  await rig.pass(feedReplyMsMax + 1000);
  await rig.answer("A", commandOf("subscribe", channel, "1"));
  expect(client.isClosed).toBe(true);
});

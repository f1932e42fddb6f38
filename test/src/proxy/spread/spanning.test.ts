import { beforeEach, expect, test } from "bun:test";
import {
  bulkOf,
  commandOf,
  ownerIds,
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

test("INFO KEYSPACE adds up the shards, and any other INFO asks none", async () => {
  expect([await rig.say(client, "INFO server"), rig.ends]).toEqual([
    expect.stringContaining("standalone"),
    [],
  ]);
  await rig.say(client, "INFO keyspace");
  await rig.answer("A", bulkOf("# Keyspace\r\ndb2:keys=1,expires=0,avg_ttl=0\r\n"));
  await rig.answer("B", bulkOf("# Keyspace\r\ndb0:keys=5,expires=1,avg_ttl=100,subexpiry=0\r\n"));
  await rig.answer("C", bulkOf("# Keyspace\r\ndb0:keys=4,expires=3,avg_ttl=500\r\n"));
  expect(client.say()).toBe(
    bulkOf("# Keyspace\r\ndb0:keys=9,expires=4,avg_ttl=400\r\ndb2:keys=1,expires=0,avg_ttl=0\r\n"),
  );
});

test("KEYS ends with an error at its bound, and the link stays usable", async () => {
  const megabyte = bulkOf("k".repeat(1024 * 1024));
  await rig.say(client, "KEYS *", "GET b");
  rig.end("B").reply("*65\r\n");
  for (let count = 0; count < 65; count++) rig.end("B").reply(megabyte);
  await rig.settle();
  await rig.answer("B", ":1\r\n");
  expect(client.say()).toMatch(
    /^-ERR The names of the matching keys add up to more than \d+ bytes. Use SCAN.\r\n:1\r\n$/,
  );
});

test("commands for all shards look at the owners of all slots only after a change", async () => {
  const { ownerOf } = rig.queries;
  let looks = 0;
  rig.queries.ownerOf = (slot) => {
    looks++;
    return ownerOf(slot);
  };
  const sizeCosts = async () => {
    looks = 0;
    await rig.say(client, "DBSIZE");
    for (const id of ownerIds) await rig.answer(id, ":1\r\n");
    return looks;
  };
  await sizeCosts();
  expect(await sizeCosts()).toBe(ownerIds.length);
  rig.owners.set(7, "A");
  expect(await sizeCosts()).toBeGreaterThan(16_000);
});

test("a shard that fails makes the whole fail", async () => {
  await rig.say(client, "DBSIZE");
  for (const id of ownerIds) await rig.answer(id, id === "C" ? "-BUSY script\r\n" : ":1\r\n");
  expect(client.say()).toBe("-BUSY script\r\n");
});

test("SCAN says what it needs if nobody may ask an owner for its kind", async () => {
  await rig.say(client, "SCAN 0");
  for (const _question of ["INFO", "CLUSTER NODES"]) await rig.answer("B", "-NOPERM no\r\n");
  await rig.answer("B", `*2\r\n${bulkOf(String(100 * 2 ** 32))}*0\r\n-NOPERM no\r\n`);
  expect(client.say()).toMatch(/^-ERR SCAN must ask/);
});

test("PUBSUB NUMSUB and CHANNELS see the subscribers of all nodes that answer", async () => {
  await rig.say(rig.open(), "SUBSCRIBE news");
  rig.suspected.add("C");
  await rig.say(client, "PUBSUB NUMSUB news", "PUBSUB CHANNELS");
  for (const id of ["A", "B"]) await rig.answer(id, `*2\r\n${bulkOf("news")}:2\r\n`);
  expect(client.say()).toBe(`*2\r\n${bulkOf("news")}:5\r\n`);
  for (const id of ["A", "B"]) await rig.answer(id, commandOf("news", id));
  expect(client.say()).toBe(commandOf("news", "B", "A"));
  expect(await rig.say(client, "PUBSUB NUMSUB __keyevent@0__:set")).toEndWith(":0\r\n");
});

import { beforeEach, expect, test } from "bun:test";
import { ownerIds, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

async function write(link: SlowLink, id: string) {
  await rig.say(link, `SET ${id.toLowerCase()} 1`);
  await rig.answer(id, "+OK\r\n");
  link.say();
}

test("many clients wait side by side, each with one command and its whole timeout", async () => {
  for (let count = 0; count < 150; count++) {
    const link = rig.open();
    await write(link, "A");
    await rig.say(link, "WAIT 2 1000");
  }
  await rig.pass(900, 100);
  expect(rig.ends.map((end) => end.take())).toEqual(Array(150).fill(["WAIT 2 1000"]));
});

test("WAIT holds up no other client", async () => {
  await rig.say(client, "WAIT 1 0");
  await rig.say(rig.open(), "GET b");
  expect(rig.end("B").take()).toEqual(["GET b"]);
});

test("a client without writes gets the lowest count of all shards", async () => {
  await rig.say(client, "WAIT 1 0");
  for (const [at, id] of ownerIds.entries()) await rig.answer(id, `:${3 - at}\r\n`);
  expect(client.say()).toBe(":1\r\n");
});

test("WAIT asks on the link of the writes, also after a new login", async () => {
  await write(client, "A");
  await rig.say(client, "HELLO 3", "WAIT 1 0");
  expect([rig.ends.length, rig.end("A").take()]).toEqual([1, ["WAIT 1 0"]]);
});

test("WAIT confirms nothing once a link with writes has ended", async () => {
  await write(client, "A");
  await write(client, "B");
  rig.end("A").cut();
  await rig.say(client, "WAIT 1 0");
  await rig.answer("B", ":1\r\n");
  expect(client.say()).toBe(":0\r\n");
  await rig.expectNothingLeft();
});

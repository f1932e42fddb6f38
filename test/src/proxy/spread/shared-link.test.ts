import { beforeEach, expect, test } from "bun:test";
import { type OwnerEnd, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

let rig: SpreadRig;
let client: SlowLink;
let shared: OwnerEnd;
beforeEach(async () => {
  rig = new SpreadRig();
  client = rig.open();
  await rig.say(client, "GET a");
  await rig.answer("A", ":0\r\n");
  client.say();
  shared = rig.end("A");
});

test("a new client waits for a check of its login that was sent after it came", async () => {
  rig.logins = "manual";
  rig.tick(1);
  await rig.say(rig.open(), "SET a 1", "GET a");
  rig.tick(1);
  const late = rig.open();
  await rig.say(late, "SET a 2");
  expect([shared.take(), await rig.answer("A", "+OK\r\n")]).toEqual([[], ["AUTH default "]]);
  await rig.answer("A", "-ERR unknown command 'AUTH', with args beginning with: 'secret'\r\n");
  expect(late.say()).toEndWith("refuses this client: ERR unknown command 'AUTH'\r\n");
  await rig.say(client, "SET a 3");
  expect(shared.take()).toEqual(["SET a 1", "GET a", "SET a 3"]);
});

test("a check that is lost is repeated", async () => {
  rig.logins = "manual";
  rig.tick(1);
  await rig.say(rig.open(), "INCR a");
  rig.end("A").cut();
  rig.logins = "accepted";
  await rig.settle();
  expect(shared.take()).toEqual(["INCR a"]);
});

test("reads pass a write that stands still, but each client keeps its order", async () => {
  const reader = rig.open();
  await rig.say(client, "INCR a", "GET a");
  await rig.say(reader, "TTL a");
  await rig.pass(200, 100);
  await rig.say(reader, "STRLEN a", "DEL a");
  expect(shared.take()).toEqual(["INCR a", "GET a", "TTL a"]);
  expect(await rig.answer("A", ":1\r\n:2\r\n")).toEqual(["TTL a", "STRLEN a"]);
  expect([reader.say(), shared.take()]).toEqual([":1\r\n:2\r\n", ["DEL a"]]);
  shared.reply(":3\r\n:4\r\n:5\r\n:6\r\n");
  expect([client.say(), reader.say()]).toEqual([":3\r\n:4\r\n", ":6\r\n"]);
  await rig.expectNothingLeft();
});

test.each(["CONFIG SET notify-keyspace-events KA", "SCRIPT FLUSH", "PFCOUNT a", "WAIT 1 0"])(
  "%s takes no bypass",
  async (line) => {
    await rig.say(client, "INCR a");
    await rig.say(rig.open(), line);
    await rig.pass(200, 100);
    expect(rig.end("A") === shared).toBe(true);
  },
);

test("a read does not pass an earlier one of its client", async () => {
  const reader = rig.open();
  await rig.say(client, "INCR a");
  await rig.say(reader, "DEL b", "TTL a");
  await rig.pass(200, 100);
  await rig.answer("B", ":1\r\n");
  await rig.say(reader, "STRLEN a");
  await rig.pass(100, 100);
  expect(rig.end("A").take()).toEqual(["TTL a", "STRLEN a"]);
});

test("reads keep their place if the owner refuses the login of the bypass", async () => {
  const reader = rig.open();
  await rig.say(client, "INCR a");
  await rig.say(reader, "TTL a");
  rig.logins = "manual";
  await rig.pass(200, 100);
  await rig.answer("A", "-WRONGPASS no\r\n");
  await rig.pass(200, 100);
  shared.reply(":1\r\n:2\r\n");
  expect([reader.say(), rig.ends.length]).toEqual([":2\r\n", 2]);
});

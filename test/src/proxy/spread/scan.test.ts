import { beforeEach, expect, test } from "bun:test";
import { bulkOf, type OwnerEnd, SpreadRig } from "../../../support/plain/spread-rig.ts";

const nodes = bulkOf("B host:1 myself,master - 0 0 1 connected 0-5461\n");
const found = `*2\r\n${bulkOf("0")}*1\r\n${bulkOf("b")}`;

// After a first SCAN, the node knows the kind of the owner B.
let rig: SpreadRig;
let shared: OwnerEnd;
beforeEach(async () => {
  rig = new SpreadRig();
  await rig.say(rig.open(), "SCAN 0 COUNT 1");
  await rig.answer("B", bulkOf("redis_version:7.4.0\r\nrun_id:1\r\n"));
  await rig.answer("B", found + nodes);
  shared = rig.end("B");
});

test("SCAN continues when the check of its login has lost its link", async () => {
  rig.logins = "manual";
  rig.tick(1);
  const client = rig.open();
  await rig.say(client, "SCAN 0 COUNT 1");
  rig.end("B").cut();
  rig.logins = "accepted";
  await rig.pass(200, 100);
  expect(shared.take()).toEqual(["SCAN 0 COUNT 1", "CLUSTER NODES"]);
  shared.reply(found + nodes);
  expect(await rig.say(client)).toEndWith(bulkOf("b"));
});

test("an owner's error is passed on, even if it reads like a lost link", async () => {
  const client = rig.open();
  await rig.say(client, "SCAN 0");
  await rig.answer("B", `-ERR The node is gone\r\n${nodes}`);
  expect(client.say()).toBe("-ERR The node is gone\r\n");
});

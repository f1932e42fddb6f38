import { beforeEach, expect, test } from "bun:test";
import { bulkOf, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

const nodes = bulkOf("B host:1 myself,master - 0 0 1 connected 0-5461\n");
const found = `*2\r\n${bulkOf("0")}*1\r\n${bulkOf("b")}`;

// After a first SCAN, the node knows the kind of the owner B.
const kind = bulkOf("redis_version:7.4.0\r\nrun_id:1\r\n");
let rig: SpreadRig;
let client: SlowLink;
beforeEach(async () => {
  rig = new SpreadRig();
  client = rig.open();
  await rig.say(client, "SCAN 0 COUNT 1");
  await rig.answer("B", kind);
  await rig.answer("B", found + nodes);
  client.say();
});

test("SCAN continues when its link is lost, and asks the new one for its kind", async () => {
  await rig.say(client, "SCAN 0 COUNT 1");
  rig.end("B").cut();
  await rig.settle();
  await rig.pass(200, 100);
  expect(await rig.answer("B", kind)).toEqual(["INFO server"]);
  expect(await rig.answer("B", found + nodes)).toEqual(["SCAN 0 COUNT 1", "CLUSTER NODES"]);
  expect(client.say()).toEndWith(bulkOf("b"));
});

test("an owner's error is passed on, even if it reads like a lost link", async () => {
  await rig.say(client, "SCAN 0");
  await rig.answer("B", `-ERR The node is gone\r\n${nodes}`);
  expect(client.say()).toBe("-ERR The node is gone\r\n");
});

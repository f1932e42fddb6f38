import { beforeEach, expect, test } from "bun:test";
import { SlotState } from "../../../assembly/abi.ts";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { grantRecalls, recallNotice, recallRequest } from "../../../src/proxy/recall.ts";
import { SpreadRig } from "../../support/plain/spread-rig.ts";
import { linkClient } from "../../support/servers/bare-node.ts";

// The node under test has the key a, and the test plays the owner of b.
let rig: SpreadRig;
beforeEach(() => {
  rig = new SpreadRig();
  grantRecalls(rig.node);
  rig.owners.set(keyHashSlot("a"), "me");
  rig.node.engine.slots.statesView()[keyHashSlot("a")] = SlotState.Owned;
  rig.admin("CLIENT PAUSE 10000000 WRITE");
});

test.each([
  ["APPEND a x"],
  ["MULTI\r\nAPPEND a x\r\nEXEC"],
  ["WATCH a\r\nMULTI\r\nAPPEND a x\r\nEXEC"],
])(
  "a paused %j is dropped when its client leaves, and the writes of others run once",
  async (lines) => {
    const patient = rig.open();
    await rig.say(patient, "APPEND a 1", "APPEND a 2");
    for (const leave of ["onInputEnd", "close", "onInputEnd"]) {
      const impatient = rig.open();
      await rig.say(impatient, lines);
      impatient.client[leave]();
      await rig.pass(60_000, 30_000);
    }
    rig.admin("CLIENT UNPAUSE");
    expect(await rig.say(patient, "GET a")).toBe(":1\r\n:2\r\n$2\r\n12\r\n");
    expect(rig.spread.counts.unknownFates).toBe(0);
    await rig.expectNothingLeft();
  },
);

test("a client that has only closed its half gets the reply of a slow owner", async () => {
  const client = rig.open();
  await rig.say(client, "INCR b");
  client.client.onInputEnd();
  await rig.pass(500, 100);
  await rig.answer("B", ":1\r\n");
  expect(client.say()).toBe(":1\r\n");
});

test("a transaction that has begun to run without MULTI is not sent again", async () => {
  const client = rig.open();
  await rig.say(client, "MULTI", "INCR b", "INCR b", "EXEC");
  await rig.answer("B", `-NOPERM multi\r\n:1\r\n${recallNotice}`);
  expect([client.isClosed, rig.end("B").take()]).toEqual([true, []]);
});

test("a command for one node is sent again after a recall", async () => {
  const client = rig.open();
  await rig.say(client, "PUBSUB NUMSUB c");
  await rig.answer("B", recallNotice);
  for (const id of ["A", "B", "C"]) await rig.answer(id, "*2\r\n$1\r\nc\r\n:1\r\n");
  expect(client.say()).toBe("*2\r\n$1\r\nc\r\n:3\r\n");
});

test("the errors of scripts are marked only for a node that asks", () => {
  rig.admin("CLIENT UNPAUSE");
  for (const [wish, mark] of [
    ["", ""],
    ["SETNAME marks_script_errors", "|0\r\n"],
  ]) {
    const { say } = linkClient(rig.node);
    expect(say(`HELLO 2 ${wish} SETNAME atoll-plain-x`).includes("marks_")).toBe(wish !== "");
    expect(say(`EVAL "return {err='NO x'}" 0`)).toBe(`${mark}-NO x\r\n`);
  }
});

test("from any other client the request is a blank line", () => {
  const { client, say } = linkClient(rig.node);
  say("INCR a");
  rig.node.execution.receive(client, recallRequest);
  rig.admin("CLIENT UNPAUSE");
  expect(say("PING")).toBe(":1\r\n+PONG\r\n");
});

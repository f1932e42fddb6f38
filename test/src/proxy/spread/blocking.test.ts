import { beforeEach, expect, test } from "bun:test";
import { redirection, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

test.each([
  ["BLPOP a 10", "BLPOP a 6"],
  ["BLPOP a 0", "BLPOP a 0"],
  ["BLPOP a 1", "BLPOP a 0.002"],
  ["BLMPOP 4.5 1 a LEFT", "BLMPOP 0.5 1 a LEFT"],
  [
    "XREADGROUP GROUP block 7 BLOCK 5000 STREAMS a >",
    "XREADGROUP GROUP block 7 BLOCK 1000 STREAMS a >",
  ],
])("%s continues at the next owner as %s", async (command, renewed) => {
  await rig.say(client, command);
  await rig.pass(4000);
  await rig.answer("A", redirection("MOVED", "a", "B"));
  expect(await rig.answer("B", "*-1\r\n")).toEqual([renewed]);
  expect(client.say()).toBe("*-1\r\n");
  await rig.expectNothingLeft();
});

test("each failover gets a whole wait", async () => {
  const unblocked =
    "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n";
  await rig.say(client, "BLPOP a 0");
  for (let failovers = 0; failovers < 4; failovers++) {
    await rig.pass(20_000, 5000);
    expect(await rig.answer("A", unblocked)).toEqual(["BLPOP a 0"]);
  }
  expect(client.say()).toBe("");
});

test("XREAD travels with other commands unless it blocks", async () => {
  await rig.say(
    client,
    "GET a",
    "XREAD STREAMS {a}block 0",
    "XREADGROUP GROUP block c STREAMS a >",
  );
  expect(rig.end("A").take().length).toBe(3);
});

test("after UNBLOCKED it takes a new link, because the owner may close the old one", async () => {
  await rig.say(client, "BLPOP a 0");
  const old = rig.end("A");
  await rig.answer(
    "A",
    "-UNBLOCKED force unblock from blocking operation, instance state changed (x)\r\n",
  );
  old.cut();
  await rig.settle();
  expect([client.isClosed, rig.end("A").take()]).toEqual([false, ["BLPOP a 0"]]);
});

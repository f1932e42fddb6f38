import { beforeEach, expect, test } from "bun:test";
import { SlotState } from "../../../../assembly/abi.ts";
import {
  forwardedOrphanBytesMax,
  linkKeepAliveMs,
  sharedLinksMax,
} from "../../../../src/base/limits.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { bulkOf, commandOf, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

test("all passwords of a user without one share a link", async () => {
  rig.admin("ACL SETUSER open on nopass ~* +@all");
  for (let count = 0; count < 5; count++) {
    await rig.say(rig.open(), `AUTH open p${count}`, "GET a");
    await rig.say(rig.open({ user: "open", password: `q${count}` }), "GET a");
  }
  expect(rig.ends.map(({ greeting }) => greeting)).toEqual([
    ["AUTH open ", "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me"],
  ]);
});

test("an idle link is kept from the owner's timeout", async () => {
  await rig.say(client, "WATCH a");
  await rig.answer("A", "+OK\r\n");
  await rig.pass(linkKeepAliveMs + 1000);
  expect(rig.end("A").emptyLines).toBe(1);
  rig.admin("CONFIG SET timeout 1");
  await rig.pass(1000);
  expect(rig.end("A").emptyLines).toBe(3);
});

test("an owner at maxclients gives an error at once", async () => {
  rig.logins = "manual";
  await rig.say(client, "INCR a");
  await rig.answer("A", "-ERR max number of clients reached\r\n");
  expect(client.say()).toMatch(/^-ERR The node host:3 refuses this client: ERR max number/);
});

test("clients in WAIT leave the link to themselves, up to a number of links", async () => {
  for (let count = 0; count < sharedLinksMax + 2; count++) await rig.say(rig.open(), "WAIT 1 0");
  expect(rig.ends.filter(({ id }) => id === "A").length).toBe(sharedLinksMax);
});

test("a WAIT that the owner must judge holds up no shared link", async () => {
  await rig.say(client, "WAIT 1000000000000000000 0");
  await rig.say(rig.open(), "GET b");
  expect(rig.end("B").take()).toEqual(["GET b"]);
});

test("WAIT confirms nothing once a link with writes has ended", async () => {
  await rig.say(client, "SET a 1", "SET b 1");
  for (const id of ["A", "B"]) await rig.answer(id, "+OK\r\n");
  rig.end("A").cut();
  await rig.say(client, "WAIT 1 0");
  await rig.answer("B", ":1\r\n");
  expect(client.say()).toBe(":0\r\n");
  await rig.expectNothingLeft();
});

/** Gives the slot of the key a to the node under test. */
function ownKey() {
  rig.owners.set(keyHashSlot("a"), "me");
  rig.node.engine.slots.statesView()[keyHashSlot("a")] = SlotState.Owned;
}

test("a disabled user gets an error at once from this node, too", async () => {
  ownKey();
  rig.admin("ACL SETUSER app on >p ~* +@all");
  await rig.say(client, "AUTH app p");
  rig.admin("ACL SETUSER app off");
  expect(await rig.say(client, "GET a")).toMatch(
    /^-ERR The node .* refuses this client: WRONGPASS/,
  );
});

test("the replies to all clients together do not hit the output limit of one", async () => {
  ownKey();
  const value = "v".repeat(50_000);
  await rig.say(client, `SET a ${value}`);
  rig.admin('CONFIG SET client-output-buffer-limit "normal 120000 0 0"');
  const clients = Array.from({ length: 5 }, () => rig.open());
  for (const each of clients) each.say("GET a", "INCR {a}n");
  await rig.settle();
  expect(clients.map((each) => each.say())).toEqual(
    clients.map((_, at) => `${bulkOf(value)}:${at + 1}\r\n`),
  );
});

test("a write that this node's disk does not accept gets no reply", async () => {
  ownKey();
  await rig.say(client, "GET a");
  const { barrier } = rig.node.journal;
  const log = { isDirty: true, hasFailed: false, syncNow: () => false };
  Object.assign(barrier, { isActive: true, log });
  // As the append-only file does.
  for (const each of rig.node.clients) if (each.link.isShared) barrier.noteWriter(each);
  expect([await rig.say(client, "SET a 1"), client.isClosed]).toEqual(["", true]);
  expect(await rig.say(rig.open(), "EXISTS a")).toBe(":1\r\n");
});

test("clients that give up on a paused owner do not pile up their commands", async () => {
  const command = commandOf("SET", "a", "v".repeat(1_000_000));
  await rig.say(client, "GET a");
  const paused = rig.end("A");
  paused.write = () => undefined;
  for (let bytes = 0; bytes <= forwardedOrphanBytesMax; bytes += command.length) {
    expect(paused.isClosed).toBe(false);
    const impatient = rig.open();
    impatient.sendText(command);
    impatient.destroy();
    await rig.pass(100);
  }
  expect([paused.isClosed, client.isClosed, rig.end("A").take()]).toEqual([true, false, ["GET a"]]);
});

test("this node builds no reply that none of the waiting clients would take", async () => {
  ownKey();
  await rig.say(client, "SETRANGE a 1000000 v");
  let reports = 0;
  const limited = Object.assign(rig.open(), { replyRoom: 1000, onReplyTooLarge: () => reports++ });
  await rig.say(limited, `MGET${" a".repeat(20)}`);
  const shared = [...rig.node.clients].find(({ link }) => link.isShared);
  expect([reports, limited.isClosed, shared.replyBytes < 1000]).toEqual([1, true, true]);
  expect((await rig.say(client, "MGET a a a")).length).toBeGreaterThan(3_000_000);
});

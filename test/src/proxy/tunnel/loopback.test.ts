/** Both ends of a tunnel to one of several owners. The owner is the node under test itself, which has the key a. */
import { beforeEach, expect, test } from "bun:test";
import { SlotState } from "../../../../assembly/abi.ts";
import { ownerChannelsPerClient } from "../../../../src/base/limits.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { payloadBytesMax, windowBytes } from "../../../../src/proxy/tunnel/frames.ts";
import { bulkOf, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";
import { linkClient } from "../../../support/servers/bare-node.ts";

let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  rig.owners.set(keyHashSlot("a"), "me");
  rig.node.engine.slots.statesView()[keyHashSlot("a")] = SlotState.Owned;
  client = rig.open();
});

const channels = () => [...rig.node.clients].filter((it) => it.isForwarded && it.kind === "normal");

test("a pipeline reaches the engine in one piece", async () => {
  const { stats } = rig.node.diagnostics;
  const before = stats.reads;
  expect(await rig.say(client, ...Array(16).fill("EXISTS a"))).toBe(":0\r\n".repeat(16));
  expect(stats.reads - before).toBe(1);
});

test("a blocked client holds up no other, and takes nothing once it has left", async () => {
  const leaving = rig.open();
  await rig.say(leaving, "BLPOP a 0");
  await rig.say(client, "BLPOP a 0");
  leaving.destroy();
  expect(await rig.say(rig.open(), "RPUSH a job")).toBe(":1\r\n");
  expect(client.say()).toBe(`*2\r\n${bulkOf("a")}${bulkOf("job")}`);
  await rig.expectNothingLeft();
});

test("a client that does not read gets one window, and the others their replies", async () => {
  const length = 8 * windowBytes;
  await rig.say(client, `SETRANGE a ${length - 1} v`);
  client.pendingBytes = 1;
  const first = await rig.say(client, "GET a");
  expect(first.length).toBeWithin(payloadBytesMax, windowBytes + 1);
  expect(await rig.say(rig.open(), "STRLEN a")).toBe(`:${length}\r\n`);
  client.drain();
  expect(first + (await rig.say(client))).toBe(bulkOf(`${"\0".repeat(length - 1)}v`));
  await rig.expectNothingLeft();
});

test("a command of many windows arrives whole", async () => {
  const value = "v".repeat(5 * windowBytes);
  client.sendText(`*3\r\n${["SET", "a", value].map(bulkOf).join("")}STRLEN a\r\n`);
  expect(await rig.say(client)).toBe(`+OK\r\n:${value.length}\r\n`);
});

test("a channel follows the protocol and the user of its client", async () => {
  rig.admin("ACL SETUSER app on >p ~* +@all");
  expect(await rig.say(client, "GET a")).toBe("$-1\r\n");
  expect(await rig.say(client, "HELLO 3 AUTH app p", "GET a")).toEndWith("_\r\n");
  expect(channels().map(({ user }) => user)).toEqual(["app"]);
});

test.each([false, true])("a disabled user runs nothing; it had a channel: %p", async (hadOne) => {
  rig.admin("ACL SETUSER app on >p ~* +@all");
  if (hadOne) await rig.say(client, "GET a");
  await rig.say(client, "AUTH app p");
  rig.admin("ACL SETUSER app off");
  expect(await rig.say(client, "INCR a")).toMatch(
    /^-ERR The node .* refuses this client: WRONGPASS/,
  );
  expect(await rig.say(rig.open(), "EXISTS a")).toBe(":0\r\n");
});

test("a new client does not send a script again that has run on the owner", async () => {
  const name = (await rig.say(client, `EVAL "return redis.sha1hex('return 1')" 1 a`)).slice(5, -2);
  await rig.say(client, 'EVAL "return 1" 1 a');
  for (let count = 0; count < 5; count++)
    expect(await rig.say(rig.open(), `EVALSHA ${name} 1 a`)).toBe(":1\r\n");
  expect(rig.admin("INFO commandstats")).toContain("cmdstat_script|load:calls=1,");
});

test("a script that only EVAL has sent does not count as loaded on its owner", async () => {
  await rig.say(client, 'EVAL "return 1" 1 a');
  const name = new Bun.CryptoHasher("sha1").update("return 1").digest("hex");
  expect(await rig.say(client, `EVALSHA ${name} 1 a`)).toBe(":1\r\n");
  expect(rig.node.scripts.find(name).isLoaded).toBe(false);
});

test("channels are no connections, and a plain client does not see them", async () => {
  await rig.say(client, "GET a");
  expect([rig.node.clients.connectionCount, channels().length]).toEqual([1, 1]);
  expect((await rig.say(client, "CLIENT LIST")).match(/ addr=/g)).toHaveLength(1);
  expect(rig.admin("CLIENT LIST")).toMatch(/addr=127.0.0.1:1 .* name=atoll-plain-me /);
});

test("an owner bounds the channels of a tunnel", async () => {
  rig.node.configuration.overwrite("maxclients", 1n);
  for (let count = 0; count < ownerChannelsPerClient; count++) await rig.say(rig.open(), "INCR a");
  expect(await rig.say(client, "INCR a")).toContain("max number of clients");
});

test("the replies to all clients together do not hit the output limit of one", async () => {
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

test("a write that the owner's disk does not accept gets no reply", async () => {
  await rig.say(client, "GET a");
  const { barrier } = rig.node.journal;
  const log = { isDirty: true, hasFailed: false, syncNow: () => false };
  Object.assign(barrier, { isActive: true, log });
  // As the append-only file does.
  for (const each of channels()) barrier.noteWriter(each);
  client.say("SET a 1");
  expect([await rig.say(client), client.isClosed]).toEqual(["", true]);
  expect(await rig.say(rig.open(), "EXISTS a")).toBe(":1\r\n");
});

test.each([`MGET${" a".repeat(20)}`, "GETDEL a"])(
  "the owner neither builds nor removes what the client would not take: %s",
  async (line) => {
    await rig.say(client, "SETRANGE a 1000000 v");
    let reports = 0;
    const limited = Object.assign(rig.open(), {
      replyRoom: 1000,
      onReplyTooLarge: () => reports++,
    });
    const { stats } = rig.node.diagnostics;
    const before = stats.netOutputBytes;
    await rig.say(limited, line);
    expect([reports, limited.isClosed]).toEqual([1, true]);
    expect(stats.netOutputBytes - before).toBeLessThan(1000);
    expect((await rig.say(client, "MGET a a a")).length).toBeGreaterThan(3_000_000);
  },
);

test.each([
  ["APPEND a x"],
  ["MULTI\r\nAPPEND a x\r\nEXEC"],
  ["WATCH a\r\nMULTI\r\nAPPEND a x\r\nEXEC"],
])(
  "a paused %j is dropped when its client leaves, and the writes of others run once",
  async (lines) => {
    rig.admin("CLIENT PAUSE 10000000 WRITE");
    await rig.say(client, "APPEND a 1", "APPEND a 2");
    for (const leave of ["onInputEnd", "close", "onInputEnd"]) {
      const impatient = rig.open();
      await rig.say(impatient, lines);
      impatient.client[leave]();
      await rig.pass(60_000, 30_000);
    }
    expect(await rig.say(rig.open(), "EXISTS a")).toBe(":0\r\n");
    rig.admin("CLIENT UNPAUSE");
    expect(await rig.say(client, "GET a")).toBe(":1\r\n:2\r\n$2\r\n12\r\n");
    expect(rig.spread.counts.unknownFates).toBe(0);
    await rig.expectNothingLeft();
  },
);

test("the errors of scripts are marked only for a node that asks", () => {
  for (const [wish, mark] of [
    ["", ""],
    ["SETNAME marks_script_errors", "|0\r\n"],
  ]) {
    const { say } = linkClient(rig.node);
    expect(say(`HELLO 2 ${wish} SETNAME atoll-plain-x`).includes("marks_")).toBe(wish !== "");
    expect(say(`EVAL "return {err='NO x'}" 0`)).toBe(`${mark}-NO x\r\n`);
  }
});

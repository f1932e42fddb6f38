/** Rare cases of forwarding to several shards. The keys a, b and c are at the owners A, B and C, unless a test moves them. */
import { beforeEach, expect, test } from "bun:test";
import { SlotState } from "../../../../assembly/abi.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { Observers } from "../../../../src/node/observers.ts";
import { PlainFront } from "../../../../src/proxy/front.ts";
import { bulkOf, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

function ownKeyA(): void {
  rig.owners.set(keyHashSlot("a"), "me");
  rig.node.engine.slots.statesView()[keyHashSlot("a")] = SlotState.Owned;
}

/** Stands for other clients that do not read their replies. */
function useUpMemoryOfClients(): void {
  const { clients, limits } = rig.node;
  clients.memory.add(limits.shareBytes);
}

test("a client gets its popped element of 20 KB while others hold the memory of clients", async () => {
  const element = bulkOf("v".repeat(20_000));
  useUpMemoryOfClients();
  await rig.say(client, "LPOP a");
  await rig.answer("A", element);
  expect([client.isClosed, client.say().length]).toEqual([false, element.length]);
});

test("the same holds on the node's own shard, as it does on the usual port", async () => {
  ownKeyA();
  await rig.say(client, "SETRANGE a 19999 v");
  useUpMemoryOfClients();
  const { length } = rig.admin("GET a");
  expect(length).toBeGreaterThan(20_000);
  expect([(await rig.say(client, "GET a")).length, client.isClosed]).toEqual([length, false]);
});

test("WAIT reports the writes to a former primary only once", async () => {
  await rig.say(client, "SET a 1");
  await rig.answer("A", "+OK\r\n");
  rig.owners.set(keyHashSlot("a"), "B");
  for (let round = 0; round < 2; round++) {
    await rig.say(client, "SET a 2");
    await rig.answer("B", "+OK\r\n");
    await rig.say(client, "WAIT 1 100");
    if (rig.end("A").commands.length > 0)
      await rig.answer("A", "-ERR WAIT cannot be used with replica instances.\r\n");
    await rig.answer("B", ":1\r\n");
  }
  expect(client.say()).toBe(":1\r\n");
});

test("a pause that no cron sees costs a client that has closed its sending half no write", async () => {
  ownKeyA();
  client.say("APPEND a 1", "CLIENT PAUSE 10000 WRITE", "APPEND a 2");
  client.client?.onInputEnd?.();
  // This cron comes before the pause, while the first write is on its way.
  rig.tick(1);
  await rig.settle();
  rig.admin("CLIENT UNPAUSE");
  expect(await rig.say(client)).toBe(":1\r\n+OK\r\n:2\r\n");
});

test("a former primary does not stop while short connections are forwarded to it", async () => {
  ownKeyA();
  const layout = {
    changing: new Observers(),
    route: () => ({ strategy: "spread" }) as const,
    watchFailovers: () => {},
    isGone: () => false,
  };
  const front = new PlainFront(rig.node, layout, {});
  await rig.say(client, "GET a");
  Object.defineProperty(rig.node.journal.stream, "isReplica", { value: true });
  expect(front.drain()).toBe(false);
  client.destroy();
  await rig.settle();
  expect(front.drain()).toBe(false);
});

test("a node that stops passes on every piece of a popped element", async () => {
  const head = `*2\r\n${bulkOf("a")}$100000\r\n`;
  const reply = `${head}${"v".repeat(65536 - head.length)}_\r`.padEnd(head.length + 100_000, "v");
  await rig.say(client, "BLPOP a 0");
  client.client?.finish?.();
  await rig.answer("A", `${reply}\r\n`);
  expect(client.say().length).toBe(reply.length + 2);
});

test("a node that stops needs no further socket for each blocked client", async () => {
  rig.logins = "manual";
  const clients = Array.from({ length: 50 }, () => rig.open());
  for (const [id, each] of clients.entries()) {
    await rig.say(each, "BLPOP a 0");
    await rig.answer("A", `+OK\r\n*2\r\n${bulkOf("id")}:${id}\r\n`);
  }
  rig.logins = "accepted";
  for (const each of clients) each.client?.finish?.();
  await rig.settle();
  expect(
    rig.ends
      .flatMap((end) => end.take())
      .join()
      .match(/UNBLOCK/g),
  ).toHaveLength(50);
  expect(rig.ends.length - clients.length).toBeLessThan(5);
});

test("CLIENT UNBLOCK in a transaction takes effect although its client leaves at once", async () => {
  const id = (await rig.say(client, "CLIENT ID")).slice(1, -2);
  rig.logins = "manual";
  await rig.say(client, "BLPOP a 0");
  await rig.answer("A", `+OK\r\n*2\r\n${bulkOf("id")}:7\r\n`);
  rig.logins = "accepted";
  const replies = await rig.say(rig.open(), "MULTI", `CLIENT UNBLOCK ${id}`, "EXEC", "QUIT");
  expect(replies).toContain("*1\r\n:1\r\n");
  expect(rig.ends.flatMap((end) => end.take())).toContain("CLIENT UNBLOCK 7 timeout");
});

test("a transaction without WATCH is not aborted by a WATCH that DISCARD has ended", async () => {
  ownKeyA();
  rig.admin("ACL SETUSER app on >p ~* +@all -unwatch");
  await rig.say(client, "AUTH app p", "WATCH a", "MULTI", "DISCARD");
  await rig.say(rig.open(), "SET a 1");
  expect(await rig.say(client, "MULTI", "INCR a", "EXEC")).toEndWith("*1\r\n:2\r\n");
});

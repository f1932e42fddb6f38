/**
 * Tests cross-shard queries with fake shards, bus and clock. The shards return empty results, so the tests check only
 * which node is asked for what.
 */
import { beforeEach, describe, expect, test } from "bun:test";
import {
  ownerTunnelIdleMs,
  queryLinkLifeMs,
  queryLinksIdleMax,
  queryPartMsMax,
} from "../../../../src/base/limits.ts";
import type { ClusterQueries } from "../../../../src/cluster/commands/queries.ts";
import { slotSet } from "../../../../src/cluster/slots/slot-bitmap.ts";
import { Gather } from "../../../../src/proxy/gather/gather.ts";
import { Owners } from "../../../../src/proxy/owners/owners.ts";
import { bulkOf, ownerIds, SpreadRig } from "../../../support/plain/spread-rig.ts";
import { firstOf } from "../../../support/run/effort.ts";
import { type LinkedClient, linkClient } from "../../../support/servers/bare-node.ts";

const query = "TS.QUERYINDEX a=b";
const whole = "*0\r\n";
const unknown = "-ERR unknown command 'TS', with args beginning with: \r\n";
const hello = "HELLO 2 SETNAME marks_script_errors SETNAME atoll-plain-me";
const patienceMs = 33_000;
const slotsOf = (slots: number[]) =>
  `*${slots.length}\r\n${slots.map((it) => `:${it}\r\n`).join("")}`;
const part = (missed: number[] = [], leaving: number[] = [], bytes = "") =>
  `*4\r\n:1\r\n${bulkOf(bytes)}${slotsOf(missed)}${slotsOf(leaving)}`;
const nodes = (id: string, slots: string) =>
  bulkOf(`${id} host:1@2 myself,master - 0 0 1 connected ${slots}\n`);
const asks = (slots: string) => [`TS.QUERYINDEX ATOLL-PART:${slots} a=b`];
const incomplete = (port: number, cause: string) =>
  `-ERR TSDB: the answer would be incomplete, because the shard at host:${port} ${cause}\r\n`;

// Slot 1 is at B, slot 2 at C. A has none.
let rig: SpreadRig;
let client: LinkedClient;
beforeEach(() => {
  rig = new SpreadRig();
  rig.owners.set(1, "B").set(2, "C");
  const slotsByOwner = () =>
    new Map(Array.from(rig.owners, ([slot, id]) => [id, slotSet([slot])] as const));
  const queries = { ...rig.queries, slotsByOwner } as unknown as ClusterQueries;
  const gather = new Gather(rig.node, queries, new Owners(rig.node, queries, rig.connect));
  rig.node.execution.gatherWith((question) => gather.ask(question));
  client = linkClient(rig.node);
});

/** Sends the query, and lets C answer for its slot. */
async function begin(line = query): Promise<void> {
  expect(client.say(line)).toBe("");
  await rig.settle();
  expect(await rig.answer("C", part())).toEqual(asks("2"));
}

const openEnds = () => rig.ends.filter(({ isClosed }) => !isClosed);

describe("coverage", () => {
  test("the reply waits for all shards, and later commands wait for it", async () => {
    await begin(`${query}\r\nPING`);
    expect(client.say()).toBe("");
    expect(await rig.answer("B", part())).toEqual(asks("1"));
    expect(client.say()).toBe(`${whole}+PONG\r\n`);
    expect(rig.admin("INFO commandstats")).toContain("cmdstat_ts.queryindex:calls=1,");
  });

  test("CLIENT LIST shows the query while it waits, and MONITOR once", async () => {
    const monitor = linkClient(rig.node);
    monitor.say("MONITOR");
    await begin();
    expect(rig.admin("CLIENT LIST")).toMatch(/flags=b .*cmd=ts.queryindex/);
    await rig.answer("B", part());
    expect(monitor.say().match(/TS.QUERYINDEX/g)).toHaveLength(1);
  });

  test("a slot that has moved is asked for again, and no other", async () => {
    await begin();
    await rig.answer("B", part([1]));
    rig.owners.set(1, "C");
    await rig.pass(10);
    expect(client.say()).toBe("");
    expect(await rig.answer("C", part())).toEqual(asks("1"));
    expect(client.say()).toBe(whole);
  });

  test("the target of keys that leave is asked after their owner", async () => {
    await begin();
    await rig.answer("B", part([], [1]));
    expect(await rig.answer("B", nodes("B", "1 [1->-A]"))).toEqual(["CLUSTER NODES"]);
    expect(client.say()).toBe("");
    expect(await rig.answer("A", part())).toEqual(asks("ASK 1"));
    expect(client.say()).toBe(whole);
  });

  test.each(
    firstOf(1, [
      ["the move has ended", ""],
      ["the move was called off", "1"],
      ["another node has the slot", "[1->-A]"],
    ] as const),
  )("keys were leaving, but %s: the owner is asked again", async (_, slots) => {
    await begin();
    await rig.answer("B", part([], [1]));
    await rig.answer("B", nodes("B", slots));
    await rig.pass(10);
    expect([client.say(), rig.end("B").take()]).toEqual(["", asks("1")]);
  });

  test.each([
    ["owns its slot", "0-1", whole, undefined],
    ["has lost its slot", "0", "", undefined],
    ["moves its slot", "1 [1->-A]", "", asks("ASK 1")],
  ])("a shard without series %s", async (_, slots, reply, atTarget) => {
    await begin();
    await rig.answer("B", unknown);
    expect(await rig.answer("B", unknown)).toEqual(["TS.GET"]);
    await rig.answer("B", nodes("B", slots));
    expect([client.say(), rig.end("A")?.take()]).toEqual([reply, atTarget] as never);
  });

  test("a target without series adds nothing", async () => {
    await begin();
    for (const reply of [part([], [1]), nodes("B", "1 [1->-A]")]) await rig.answer("B", reply);
    for (const reply of [unknown, unknown]) await rig.answer("A", reply);
    expect(client.say()).toBe(whole);
  });

  test.each(
    firstOf(1, [
      [["*0\r\n"], "has an incompatible time series implementation"],
      [[part().replace(":1", ":2")], "has an incompatible time series implementation"],
      [["-NOPERM no\r\n"], "replies: NOPERM no"],
      [[unknown, "-ERR wrong number of arguments\r\n"], "replies: ERR unknown command 'TS'"],
      [[unknown, unknown, "-NOPERM no\r\n"], "replies: NOPERM no"],
    ] as const),
  )("the replies %j are an error", async (replies, cause) => {
    await begin(`${query}\r\nPING`);
    for (const reply of replies) await rig.answer("B", reply);
    expect(client.say()).toBe(`${incomplete(1, cause)}+PONG\r\n`);
    expect(rig.admin("INFO commandstats")).toMatch(/ts.queryindex:calls=1,.*failed_calls=1/);
  });
});

describe("bounds", () => {
  test("a shard that is loading is asked again until the patience ends", async () => {
    await begin();
    await rig.answer("B", "-LOADING wait\r\n");
    await rig.pass(patienceMs, patienceMs);
    await rig.answer("B", "-LOADING wait\r\n");
    await rig.pass(500);
    expect(client.say()).toBe("");
    await rig.answer("B", "-LOADING wait\r\n");
    expect(client.say()).toBe(incomplete(1, "replies: LOADING wait"));
  });

  test("the successor of a frozen shard answers", async () => {
    await begin();
    rig.suspected.add("B");
    await rig.pass(2000);
    rig.owners.set(1, "A");
    await rig.pass(500);
    expect(await rig.answer("A", part())).toEqual(asks("1"));
    expect([client.say(), rig.end("B").isClosed]).toEqual([whole, true]);
  });

  test("without a successor the query fails, and the next one does so at once", async () => {
    await begin();
    rig.suspected.add("B");
    await rig.pass(patienceMs + 1000);
    const text = incomplete(1, "does not answer");
    expect([client.say(), client.say(query), rig.end("C").take()]).toEqual([text, text, []]);
  });

  test("a shard that the bus hears has a minute", async () => {
    await begin();
    await rig.pass(queryPartMsMax, 5000);
    expect(client.say()).toBe("");
    await rig.pass(500);
    expect(client.say()).toBe(incomplete(1, "has not replied in 60 seconds"));
  });

  test("a query that ends its links is not repeated for long", async () => {
    await begin();
    for (let count = 0; count < 3; count++) {
      expect(client.say()).toBe("");
      rig.end("B").cut();
      await rig.pass(500);
    }
    expect(client.say()).toContain("client-output-buffer-limit may be too low");
  });

  test("parts count as memory of clients, and end at its limit", async () => {
    const { limits } = rig.node;
    Object.defineProperty(limits, "shareBytes", { value: 1_000_000 });
    const before = limits.roomBytes;
    await begin();
    await rig.answer("B", `*4\r\n:1\r\n$900000\r\n${"x".repeat(200_000)}`);
    expect(limits.roomBytes).toBeLessThan(before - 600_000);
    await rig.answer("B", "x".repeat(200_000));
    expect(client.say()).toStartWith("-OOM the samples of all shards");
    expect([limits.roomBytes, rig.end("B").isClosed]).toEqual([before, true]);
  });

  test("when the client leaves, nothing stays", async () => {
    await begin();
    rig.node.lifecycle.close(client.client);
    expect(openEnds()).toEqual([rig.end("C")]);
    await rig.pass(queryLinkLifeMs + 2 * ownerTunnelIdleMs, queryLinkLifeMs);
    expect([openEnds(), rig.timers]).toEqual([[], []]);
  });
});

describe("links", () => {
  const run = async () => {
    await begin();
    await rig.answer("B", part());
    expect(client.say()).toBe(whole);
  };

  test("they serve the same login and database for a minute", async () => {
    rig.admin("ACL SETUSER app on >secret ~* +@all");
    for (const line of ["PING", "PING", "AUTH app secret", "SELECT 0"]) {
      client.say(line);
      await run();
    }
    await rig.pass(queryLinkLifeMs, queryLinkLifeMs);
    expect(openEnds()).toEqual([]);
    expect(rig.ends.filter(({ id }) => id === "B").map(({ greeting }) => greeting)).toEqual([
      ["AUTH default ", hello],
      ["AUTH app secret", hello],
    ]);
  });

  test("the query waits for the login, and a refusal ends it", async () => {
    rig.logins = "manual";
    client.say(query);
    await rig.settle();
    expect(await rig.answer("B", "-WRONGPASS no\r\n")).toEqual(["AUTH default ", hello]);
    expect(client.say()).toBe(incomplete(1, "replies: WRONGPASS no"));
    expect([rig.end("B").take(), openEnds()]).toEqual([[], []]);
  });

  test("the node asks for slots itself if the user may not", async () => {
    rig.admin("ACL SETUSER app on >secret ~* +ts.queryindex");
    rig.admin("ACL SETUSER node on >nodes +@all");
    rig.admin("CONFIG SET masteruser node masterauth nodes");
    client.say("AUTH app secret");
    await begin();
    await rig.answer("B", part([], [1]));
    expect(rig.end("B")).toMatchObject({
      greeting: ["AUTH node nodes", hello],
      commands: ["CLUSTER NODES"],
    });
  });

  test("few of them wait, and one loss ends all those to its node", async () => {
    const clients = Array.from({ length: queryLinksIdleMax }, () => linkClient(rig.node));
    for (const each of clients) each.say(query);
    await rig.settle();
    for (const end of rig.ends) end.reply(part());
    expect(openEnds()).toHaveLength(queryLinksIdleMax);
    client.say(query);
    rig.end("B").cut();
    expect(openEnds().filter(({ id }) => id === ownerIds[0])).toEqual([]);
  });
});

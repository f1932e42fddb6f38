import { expect, test } from "bun:test";
import { encode } from "@msgpack/msgpack";
import { latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { eventNodesPerCall } from "../../../../src/base/limits.ts";
import { readEventList } from "../../../../src/http/dashboard/event-replies.ts";
import { FleetEvents, sentinelEvents } from "../../../../src/http/dashboard/events.ts";
import { EventLog } from "../../../../src/node/history/event-log.ts";
import { eventLines, steppedClock } from "../../../support/servers/history.ts";

const bulk = (value: unknown) => [{ type: "string", text: latin1Text(encode(value)), items: [] }];

/** `500 failover b a, 20 start me`: seconds ago, kind, node, source. Each node's clock is wrong in its own way. */
function remembering(text: string) {
  const nowMs = text.length * 1e9;
  const events = text.split(/,\s+/).map((line) => {
    const [ago, kind, node, from = null] = line
      .split(" ")
      .map((word) => (word === "me" ? "" : word));
    return { atMs: nowMs - Number(ago) * 1000, kind, node, from, count: 0 };
  });
  return bulk({ nowMs, events: events.reverse() });
}

/** The node `a` serves the page. */
function rig(answers: Record<string, unknown>, kind = "cluster") {
  const clock = steppedClock();
  const asked: string[] = [];
  const denied = new Set<string>();
  const visitor = {
    ownAddress: "a",
    may: (words) => !denied.has(words.join(" ")),
    ask: async (address) => asked.push(address) && answers[address],
  };
  const nodes = Object.keys(answers).map((address) => ({
    address,
    isSelf: address === "a",
    role: "primary",
    primary: null,
    problem: null,
    facts: { product: "Atoll", uptimeSeconds: 1000 },
  }));
  const system = { after: (_, end) => setImmediate(end) };
  const events = new FleetEvents({ clock, system });
  const list = () => events.list(visitor, { kind, nodes });
  const lines = async () => eventLines(await list()).join(", ");
  return { clock, asked, denied, visitor, nodes, list, lines };
}

test("what happened while this node was down comes from another, and nothing comes twice", async () => {
  const { lines, list, clock } = rig({
    a: remembering("300 start me, 299 failover b me, 295 full-sync me b, 100 failure d"),
    b: remembering(`900 start me, 800 full-sync me a, 500 failure a, 499 failover me a, 299 return a,
      296 full-sync a me, 101 failure d, 50 full-sync redis me`),
    c: remembering("899 start me, 501 failure a, 498 failover b a, 298 return a, 99 failure d"),
  });
  expect(await lines()).toBe(
    "start b, start c, full-sync b a, failure a, failover b a, start a, return a, full-sync a b, failure d, full-sync redis b",
  );
  clock.wallOffsetMs = 7;
  expect((await list())[0].atMs).toBe(clock.now - 50_000 + 7);
});

test("without a cluster each node tells of its own role", async () => {
  const { lines } = rig(
    {
      a: remembering("900 start me, 9 join me b"),
      b: remembering("800 start me, 10 failover me a"),
    },
    "servers",
  );
  expect(await lines()).toBe("start a, start b, failover b a, join a b");
});

test("of 100 nodes it asks all once, then a few in turn, and those that have changed", async () => {
  const names = Array.from({ length: 99 }, (_, at) => `n${at}`);
  const answers = Object.fromEntries(
    ["a", ...names].map((name) => [name, remembering("900 start me")]),
  );
  const { asked, nodes, list, clock } = rig(answers);
  nodes[1].facts.product = "Redis";
  const round = async () => {
    clock.now += 5000;
    await list();
    return asked.splice(0).slice(1);
  };
  expect(await round()).toEqual(names.slice(1));
  expect(await round()).toEqual(names.slice(1, 1 + eventNodesPerCall));
  nodes[50].facts.uptimeSeconds = 2;
  nodes[60].role = "replica";
  expect(await round()).toEqual([
    "n49",
    "n59",
    ...names.slice(1 + eventNodesPerCall, 1 + 2 * eventNodesPerCall),
  ]);
});

test("a silent node holds nothing up, is asked once, and its late reply counts", async () => {
  const late = Promise.withResolvers();
  const answers = { a: remembering("900 start me"), b: late.promise };
  const { asked, lines } = rig(answers);
  expect([await lines(), await lines(), asked]).toEqual(["start a", "start a", ["a", "b", "a"]]);
  late.resolve(remembering("5 start me"));
  await new Promise(setImmediate);
  expect(await lines()).toBe("start a, start b");
  answers.b = { code: "silent", text: "" };
  expect(await lines()).toBe("start a, start b");
});

test("replies that make no sense are left out, and such nodes are left alone", async () => {
  const good = { atMs: 1, kind: "start", node: "", from: null, count: 0 };
  const faults = [
    { kind: "later" },
    { atMs: 3 },
    { atMs: -1e300 },
    { node: 5 },
    { from: "\n" },
    { count: "1" },
  ];
  const { asked, lines } = rig({
    a: remembering("900 start me"),
    b: bulk({
      nowMs: 2,
      events: [null, 1, ...faults.map((fault) => ({ ...good, ...fault })), good],
    }),
    c: bulk(null),
    d: [{ type: "string", text: "\xdd\xff\xff\xff\xff", items: [] }],
    e: [{ type: "error", text: "ERR unknown command", items: [] }],
  });
  expect(await lines()).toBe("start a, start b");
  await lines();
  expect(asked.slice(5)).toEqual(["a", "b"]);
});

test("lists in lists are refused before memory is reserved for them", () => {
  const events = [{ atMs: 1, kind: "start", node: "", from: null, count: 0 }];
  const nested = (depth: number) => Array.from({ length: depth }).reduce((inner) => [inner], 0);
  const read = (depth: number) => readEventList(bulk({ nowMs: 2, events, more: nested(depth) })[0]);
  expect(read(3)).toEqual({ nowMs: 2, events });
  expect(read(50)).toBeUndefined();
});

test("a user who lacks a right is told which", async () => {
  const { denied, visitor, list, asked, clock } = rig({ a: [] });
  for (const right of ["CLUSTER NODES", "INFO", "HISTORY EVENTS"]) {
    denied.add(right);
    await expect(list()).rejects.toThrow(`may not run ${right}.`);
  }
  expect(asked).toEqual([]);
  const log = new EventLog(clock);
  expect(eventLines(sentinelEvents(visitor, log))).toEqual(["start a"]);
  denied.add("SENTINEL MASTERS");
  expect(() => sentinelEvents(visitor, log)).toThrow("SENTINEL MASTERS");
});

test("the keeper's outlook comes once, and the silence of each box once", async () => {
  const told = (startSeconds: number, ...news: [number, string, string?][]) => {
    const event = (ago, kind) => ({ atMs: -1000 * ago, kind, node: "", from: null, count: 0 });
    const events = news.map(([ago, state, text = ""]) => ({
      ...event(ago, "keeper"),
      outlook: { state, text },
    }));
    return bulk({ nowMs: 0, events: [...events, event(startSeconds, "start")] });
  };
  const { list } = rig({
    a: told(300, [299, "working", "move"], [280, "healthy"], [9, "dreaming"]),
    "b:1": told(900, [500, "waiting", "for a"], [298, "working", "move"], [100, "absent"]),
    "b:2": told(899, [500, "waiting", "for a"], [99, "absent"]),
    "c:1": told(898, [99, "absent"], [50, "absent", "x".repeat(5000)]),
  });
  const lines = (await list()).flatMap(({ node, outlook }) =>
    outlook ? `${node} ${outlook.state} ${outlook.text}`.trim() : [],
  );
  expect(lines.reverse()).toEqual([
    "b:1 waiting for a",
    "a working move",
    "a healthy",
    "b:1 absent",
    "c:1 absent",
  ]);
});

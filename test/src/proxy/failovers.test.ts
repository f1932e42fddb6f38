/** Every strategy follows a failover although the clock stands still, so neither a timer nor the cron can have helped. */
import { beforeEach, expect, test } from "bun:test";
import { replacedSilenceMs } from "../../../src/base/limits.ts";
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { slotSet } from "../../../src/cluster/slots/slot-bitmap.ts";
import { Observers } from "../../../src/node/observers.ts";
import { PlainFront } from "../../../src/proxy/front.ts";
import { layoutOf } from "../../../src/proxy/layout.ts";
import { remoteStrategies } from "../../../src/proxy/remote-strategies.ts";
import { TestLink } from "../../support/plain/plain-front.ts";
import { redirection, SpreadRig } from "../../support/plain/spread-rig.ts";
import { linkClient } from "../../support/servers/bare-node.ts";

// A is the primary, and B its successor. With two shards, C has the last slot.
let rig: SpreadRig;
let front: PlainFront;
let configChanged: Observers;
let bus: { size: number; owner: string; isFailed: boolean; pingSentMs: number };

beforeEach(() => {
  rig = new SpreadRig();
  configChanged = new Observers();
  bus = { size: 2, owner: "A", isFailed: false, pingSentMs: 0 };
  const queries = {
    ...rig.queries,
    size: 2,
    get ownersVersion() {
      return `${bus.size} ${bus.owner}`;
    },
    ownerOf: (slot: number) => (slot > SLOT_COUNT - bus.size ? "C" : bus.owner),
    slotsByOwner: () => new Map([[bus.owner, slotSet([1])]]),
    node: (id: string) => ({
      ...rig.queries.node(id),
      slotCount: { [bus.owner]: SLOT_COUNT + 1 - bus.size, C: bus.size - 1 }[id] ?? 0,
      isFailed: id === "A" && bus.isFailed,
      pingSentMs: id === "A" ? bus.pingSentMs : 0,
    }),
  };
  const cluster = {
    node: rig.node,
    core: { queries },
    migrations: { jobs: [] },
    configChanged,
    layoutChanging: new Observers(),
  } as never;
  const strategies = remoteStrategies(cluster, rig.connect as never);
  front = new PlainFront(rig.node, layoutOf(cluster), strategies);
  rig.node.execution.gatherWith(strategies.gather);
});

async function learn(news: Partial<typeof bus>): Promise<void> {
  Object.assign(bus, news);
  configChanged.notify();
  await rig.settle();
}

async function clientWith(...lines: string[]): Promise<TestLink> {
  const link = new TestLink();
  link.client = front.open(link);
  await rig.say(link, ...lines);
  return link;
}

const sentTo = (id: string) => rig.ends.flatMap((end) => (end.id === id ? end.take() : [])).sort();

test("reads, waiting commands and subscriptions reach the successor, and no write is repeated", async () => {
  const unsure = [await clientWith("INCR a"), await clientWith("BLPOP a 0")];
  await clientWith("GET a");
  await clientWith("SUBSCRIBE __keyevent@0__:set");
  await learn({ isFailed: true });
  expect(unsure.map(({ isClosed }) => isClosed)).toEqual([true, true]);
  await clientWith("SET a 1");
  await clientWith("BRPOP a 0");
  await learn({ owner: "B" });
  expect(sentTo("B")).toEqual(["BRPOP a 0", "GET a", "SET a 1", "subscribe __keyevent@0__:set"]);
  await rig.pass(100);
  expect(sentTo("B")).toEqual([]);
});

test("a query of all shards asks the successor", async () => {
  linkClient(rig.node).say("TS.QUERYINDEX a=b");
  await rig.settle();
  await learn({ isFailed: true });
  expect(rig.end("A").isClosed).toBe(true);
  await learn({ owner: "B" });
  expect(sentTo("B")).toEqual(["TS.QUERYINDEX ATOLL-PART:1 a=b"]);
});

test("a primary that ignores a ping is given up when it is replaced, and no earlier", async () => {
  const writer = await clientWith("INCR a");
  await clientWith("GET a");
  rig.nowMs += 2 * replacedSilenceMs;
  await learn({ pingSentMs: 1 });
  expect(writer.isClosed).toBe(false);
  await learn({ owner: "B" });
  expect(writer.isClosed).toBe(true);
  expect(sentTo("B")).toEqual(["GET a"]);
});

test("a write that an orderly hand-over has paused runs on the successor", async () => {
  const writer = await clientWith("INCR a");
  rig.nowMs += 2 * replacedSilenceMs;
  await learn({ owner: "B", pingSentMs: rig.nowMs });
  await rig.answer("A", redirection("MOVED", "a", "B"));
  expect(await rig.answer("B", ":1\r\n")).toEqual(["INCR a"]);
  expect(writer.say()).toBe(":1\r\n");
});

test("with one shard, a waiting client gets a tunnel to the successor", async () => {
  await learn({ size: 1, isFailed: true });
  await clientWith();
  rig.logins = "manual";
  await learn({ owner: "B" });
  expect(sentTo("B")).toEqual([expect.stringContaining("REPLCONF atoll-tunnel")]);
});

test.each([
  [{ isFailed: true }, true],
  [{ owner: "B" }, false],
])("a REST request waits for its result only from a living primary: %j", async (news, isClosed) => {
  await learn({ size: 1 });
  const request = Object.assign(new TestLink(), { awaitsFate: true });
  request.client = front.open(request);
  // The frames of a tunnel are not commands.
  rig.end("A").send = () => {};
  await rig.say(request, "INCR a");
  await learn(news);
  expect(request.isClosed).toBe(isClosed);
});

/** Single steps of a primary that waits for its replicas after a restart. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { crashLossBytesMax, replicaWaitAfterLossMsMax } from "../../../../src/cluster/limits.ts";
import { me, record, replica, rival, slotsOf, Teller } from "../../../support/cluster/core.ts";

test("a replica that synchronizes twice does not end the wait for another", () => {
  const replid = "a".repeat(40);
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    ...[replica, rival].map((id) => record(id, { flags: NodeFlag.replica, primaryId: me })),
  ];
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, sharedHistory: replid };
  const teller = new Teller(config).connect();
  const stateAfter = (address: string) => {
    teller.handle({ kind: "historyShared", replid, replica: address });
    for (let tick = 0; tick < 22; tick++) {
      for (const id of [replica, rival]) teller.pong(id);
      teller.wait(100);
    }
    return teller.core.queries.state;
  };
  expect(["one:1", "one:1", "two:1"].map(stateAfter)).toEqual(["fail", "fail", "ok"]);
});

/** Returns a primary of a site that one of its two replicas has found to lack writes. */
function overtaken(hasLostData: boolean) {
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    ...[replica, rival].map((id) => record(id, { flags: NodeFlag.replica, primaryId: me })),
  ];
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, sharedHistory: "a".repeat(40) };
  const teller = new Teller(config, { nodeTimeoutMs: 1000 }).connect();
  teller.handle({ kind: "site", voterIds: [me, replica, rival], isUnfit: false });
  teller.handle({ kind: "dataLoaded", slotsWithKeys: [], hasLostData });
  teller.wait(100);
  teller.handle({ kind: "replicaAhead" });
  teller.handle({ kind: "replicaRefused", replica: "one:1" });
  const asksWithin = (ms: number): boolean => {
    let hasAsked = false;
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      for (const id of [replica, rival]) teller.pong(id);
      const effects = JSON.stringify(teller.wait(100));
      hasAsked ||= effects.includes(`"type":"fail","nodeId":"${me}"`);
    }
    return hasAsked;
  };
  return { teller, asksWithin };
}

test("a primary with intact files asks for a successor at once", () => {
  expect(overtaken(false).asksWithin(500)).toBe(true);
});

test("a primary with damaged files asks for a successor once all replicas have tried to synchronize", () => {
  const { teller, asksWithin } = overtaken(true);
  teller.handle({ kind: "replicaRefused", replica: "one:1" });
  expect(asksWithin(3000)).toBe(false);
  teller.handle({ kind: "replicaRefused", replica: "two:1" });
  expect(asksWithin(500)).toBe(true);
});

test("its wait for the other replica ends, and takes no time from the election", () => {
  const { teller, asksWithin } = overtaken(true);
  expect(asksWithin(replicaWaitAfterLossMsMax - 1000)).toBe(false);
  expect(asksWithin(2000)).toBe(true);
  expect(teller.core.queries.isHandingOver).toBe(true);
});

test("refused replicas do not shorten the wait before a damaged primary serves", () => {
  const { teller, asksWithin } = overtaken(true);
  teller.handle({ kind: "replicaRefused", replica: "two:1" });
  asksWithin(replicaWaitAfterLossMsMax - 1000);
  expect(teller.core.queries.state).toBe("fail");
  asksWithin(2000);
  expect(teller.core.queries.state).toBe("ok");
});

function firstOfTwo({ hasLostData = false, hasLog = true, isAlone = false, isSoleVoter = true }) {
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.primary, slots: slotsOf([0, 16_383]) }),
    record(replica, { flags: NodeFlag.replica, primaryId: me }),
  ];
  const config = { nodes, currentEpoch: 5, lastVoteEpoch: 0, sharedHistory: "a".repeat(40) };
  const teller = new Teller(config, { nodeTimeoutMs: 5000 }).connect();
  teller.handle({ kind: "site", voterIds: [me], isUnfit: false, isSoleVoter, isAlone });
  const facts = { offset: 70, lastContactMs: 0, linkUp: false, loading: false };
  teller.handle({
    kind: "replication",
    facts: { ...facts, loadedOffset: hasLog ? 70 : undefined },
  });
  teller.handle({ kind: "dataLoaded", slotsWithKeys: [], hasLostData });
  return teller;
}

test.each([
  ["does not wait for a replica that is still loading", true, {}, "ok"],
  ["waits if its own files are damaged", false, { isAlone: true, hasLostData: true }, "fail"],
  [
    "without a log does not wait for a silent replica",
    false,
    { isAlone: true, hasLog: false },
    "ok",
  ],
  [
    "without a log waits for a replica that answers",
    true,
    { isAlone: true, hasLog: false },
    "fail",
  ],
])("the first of two boxes %s", (_, answers, start, state) => {
  const teller = firstOfTwo(start);
  if (answers) teller.pong(replica);
  teller.wait(2500);
  expect(teller.core.queries.state).toBe(state);
});

const synchronizes = (address?: string) =>
  ({ kind: "historyShared", replid: "a".repeat(40), replica: address }) as const;
const second = synchronizes("10.0.0.1:7000");

test.each([
  ["serves as soon as its replica has synchronized", {}, [second], "ok"],
  ["keeps its delay until then", {}, [synchronizes()], "fail"],
  ["keeps its delay if only a tool has synchronized", {}, [synchronizes("10.0.0.5:1")], "fail"],
  ["keeps its delay with damaged files", { hasLostData: true }, [second], "fail"],
  ["keeps its delay once the site has grown", { isSoleVoter: false }, [second], "fail"],
  [
    "keeps its delay if the replica was ahead",
    {},
    [{ kind: "replicaAhead", leadBytes: 1 } as const, second],
    "fail",
  ],
])("after a start, the first of two boxes %s", (_, start, events, state) => {
  const teller = firstOfTwo(start);
  teller.pong(replica);
  for (const event of events) teller.handle(event);
  teller.wait(200);
  expect(teller.core.queries.state).toBe(state);
});

test.each([
  ["keeps its slots after a crash", {}, crashLossBytesMax, false],
  ["hands over if it lacks more than a crash takes", {}, crashLossBytesMax + 1, true],
  ["hands over to a replica with a later history", {}, undefined, true],
  ["hands over if its files are damaged", { hasLostData: true }, 1, true],
  ["hands over if it has no append-only file", { hasLog: false }, 1, true],
  ["hands over once the site has grown", { isSoleVoter: false }, 1, true],
])("the first box %s", (_, start, leadBytes, isHandingOver) => {
  const teller = firstOfTwo(start);
  teller.pong(replica);
  teller.handle({ kind: "replicaAhead", leadBytes });
  expect(teller.core.queries.isHandingOver).toBe(isHandingOver);
});

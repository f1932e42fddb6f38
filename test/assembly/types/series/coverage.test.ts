import { expect } from "bun:test";
import { SlotState, Yield } from "../../../../assembly/abi.ts";
import { Gate, Setting } from "../../../../assembly/settings.ts";
import { encode, type Reply, Session } from "../../../support/engine/harness.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";

const slots = { b: 3300, c: 7365, a: 15495 };

/** Makes the engine a primary with all slots, and with a series in three of them. */
function fill(session: Session): void {
  session.engine.setSetting(Setting.ClusterEnabled, 1);
  session.engine.slots.statesView().fill(SlotState.Owned);
  for (const key of Object.keys(slots)) session.call("TS.ADD", key, "1", "1", "LABELS", "k", "v");
}

function setState({ engine }: Session, slot: number, state: number): void {
  engine.slots.statesView()[slot] = state;
}

/** Sends the query, which must wait for other shards, and continues it with these parts. */
function merge(session: Session, parts: string[], ...words: string[]): Reply | undefined {
  expect(session.feed(encode(words)).parkedOn).toBe(Yield.Gather);
  expect(session.engine.adoptParts(session.handle, parts)).toBe(true);
  return session.resume().replies()[0];
}

testEngines("a part has the series of the slots that are asked for and served", (session) => {
  fill(session);
  setState(session, slots.c, SlotState.Importing);
  setState(session, slots.a, SlotState.Owned | SlotState.Migrating);
  setState(session, 1, SlotState.Migrating);
  setState(session, 2, SlotState.OfPrimary);
  const ask = (marker: string) => {
    const [version, part, ...lists] = session.call("TS.QUERYINDEX", marker, "k=v") as string[];
    return [version, merge(session, [part!], "TS.QUERYINDEX", "k=v"), ...lists] as unknown;
  };
  expect(ask("ATOLL-PART")).toEqual([1, ["a", "b"], [1, 2, slots.c], [slots.a]]);
  expect(ask("ATOLL-PART:0 2-7365")).toEqual([1, ["b"], [2, slots.c], []]);
  expect(ask("ATOLL-PART:ASK 1 3300 7365")).toEqual([1, ["b", "c"], [1], []]);
  for (const text of ["16384", "2-1", "5 5", "1-", "-1", "1,2", "1  2", "4294967297", "ASK"])
    expect(message(session.call("TS.QUERYINDEX", `ATOLL-PART:${text}`, "k=v"))).toContain("slots");
});

testEngines("of a key in several parts, the first counts", (session) => {
  fill(session);
  const parts = Array.from({ length: 8 }, (_, at) => {
    session.call("TS.ADD", "b", String(at + 2), "1");
    return (session.call("TS.MGET", "ATOLL-PART", "FILTER", "k=v") as string[])[1]!;
  });
  setState(session, 0, 0);
  const reply = merge(session, parts, "TS.MGET", "FILTER", "k=v") as Reply[];
  expect(reply[1]).toEqual(["b", [], [2, "1"]]);
});

testEngines("while the cluster is down, neither a part nor the whole is read", (session) => {
  fill(session);
  session.engine.setSetting(Setting.Gates, Gate.ClusterDown);
  for (const marker of [[], ["ATOLL-PART"]])
    expect(message(session.call("TS.QUERYINDEX", ...marker, "k=v"))).toStartWith("CLUSTERDOWN");
  session.engine.setSetting(Setting.ClusterAllowReadsWhenDown, 1);
  expect(session.call("TS.QUERYINDEX", "k=v")).toEqual(["a", "b", "c"]);
});

testEngines("a transaction needs all slots whole", (session) => {
  fill(session);
  const run = () => {
    session.call("MULTI");
    session.call("TS.QUERYINDEX", "k=v");
    return (session.call("EXEC") as Reply[])[0];
  };
  expect(run()).toEqual(["a", "b", "c"]);
  setState(session, 16383, SlotState.Owned | SlotState.Migrating);
  expect(message(run())).toContain("needs all shards");
});

testEngines("a client that leaves frees the parts that it has got", (session) => {
  fill(session);
  setState(session, 0, 0);
  const before = session.engine.memoryBesideReplies;
  const leaving = new Session(session.instance).feed(encode(["TS.QUERYINDEX", "k=v"]));
  session.engine.adoptParts(leaving.handle, ["x".repeat(100_000)]);
  leaving.free();
  expect(session.engine.memoryBesideReplies).toBeLessThan(before + 50_000);
});

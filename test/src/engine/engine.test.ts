/** The host's calls into the engine, with the parts that `Engine` has. */
import { expect } from "bun:test";
import { LoadStatus, MoveStatus } from "../../../assembly/abi.ts";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Session } from "../../support/engine/harness.ts";
import { loadAll, snapshotOf } from "../../support/engine/rdb.ts";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines("a host command shows its arguments, and its reply keeps its place", (session) => {
  const client = new Session(session.instance, { host: (argv) => `+${argv.join("/")}\r\n` });
  client.feed(Buffer.from("PING\r\nCONFIG GET port\r\nECHO last\r\n"));
  expect(client.replies()).toEqual(["PONG", "CONFIG/GET/port", "last"]);
});

testEngines("keys are counted by database and by slot, listed and deleted", (session) => {
  const { engine } = session;
  session.feed(Buffer.from("SET {foo}a 1 EX 100\r\nSET bar 2\r\nSELECT 1\r\nSET foo 3\r\n"));
  expect(engine.slots.ofKey(latin1("foo"))).toBe(12182);
  expect([engine.keyCount(0), engine.expiresCount(0), engine.slots.countKeys(12182)]).toEqual([
    2, 1, 2,
  ]);
  expect(engine.slots.keys(12182, 10)?.map(latin1Text)).toEqual(["{foo}a"]);
  engine.flush(0, false);
  expect(engine.isEmpty).toBe(false);
  expect(engine.slots.deleteKeys(12182, session.nowMs)).toBe(1);
  expect(engine.isEmpty).toBe(true);
});

testEngines("a snapshot loads with the digest that the data had at its start", (session) => {
  const { engine } = session;
  engine.debug.populate(0, 500, "key", 0, session.nowMs);
  const digest = engine.debug.digest();
  const file = snapshotOf(engine, 100, () => session.call("APPEND", "key:7", "!"));
  expect(engine.debug.digest()).not.toBe(digest);
  expect(loadAll(engine, file, 100)).toBe(LoadStatus.Done);
  expect(engine.debug.digest()).toBe(digest);
});

testEngines("a transfer gives the payload of DUMP, and a write waits for its end", (session) => {
  const { engine, nowMs } = session;
  session.call("SET", "k", "5", "PX", 1000);
  const payload = session.call("DUMP", "k") as string;
  expect(engine.transfer.begin(0, latin1("missing"), nowMs)).toBeUndefined();
  const moving = engine.transfer.begin(0, latin1("k"), nowMs);
  if (typeof moving !== "number") throw new Error(`no transfer: ${moving}`);
  expect(engine.transfer.next(moving, 1000, nowMs)).toBe(MoveStatus.Done);
  expect(latin1Text(engine.transfer.view())).toBe(payload);
  expect(engine.transfer.expiry(moving)).toBe(nowMs + 1000);
  expect(session.call("INCR", "k")).toBeUndefined();
  expect(engine.transfer.end(moving, true, nowMs)).toBe(true);
  expect(session.resume().replies()).toEqual([1]);
});

testEngines("errors are counted by code until they are reset", (session) => {
  const { counters } = session.engine;
  session.feed(Buffer.from("SET k v\r\nLPOP k\r\nINCR k\r\nDECR k\r\n"));
  expect(counters.errorCounts()).toEqual([
    ["WRONGTYPE", 1],
    ["ERR", 2],
  ]);
  counters.resetErrorCounts();
  expect(counters.errorCounts()).toEqual([]);
});

testEngines(
  "an observer sees the calls of the engine and of its parts, until it is removed",
  ({ engine }) => {
    const names: string[] = [];
    engine.observe({ clockMs: () => 0, onCall: (name) => void names.push(name) });
    engine.keyCount(0);
    engine.debug.digest();
    engine.observe();
    engine.keyCount(0);
    expect(names).toEqual(["keyCount", "digest"]);
  },
);

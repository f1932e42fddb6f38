/** Which changes abort a transaction after WATCH. Behaviour: Redis 7.0 multi.c. */
import { beforeAll, expect, test } from "bun:test";
import { Client, ClientFlag, Stat } from "../../../assembly/abi.ts";
import { type Reply, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { message } from "../../support/engine/transcript.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

/** Commands of another client between WATCH and EXEC, and whether they must stop the transaction. */
interface WatchCase {
  readonly name: string;
  readonly before?: readonly string[][];
  readonly between: readonly string[][];
  readonly stops: boolean;
  /** Milliseconds between WATCH and the next command. */
  readonly wait?: number;
  readonly watched?: string[];
}

const watchCases: readonly WatchCase[] = [
  { name: "nothing", between: [], stops: false },
  { name: "SET", between: [["SET", "k", "2"]], stops: true },
  {
    name: "SET to the same value",
    before: [["SET", "k", "1"]],
    between: [["SET", "k", "1"]],
    stops: true,
  },
  { name: "DEL", before: [["SET", "k", "1"]], between: [["DEL", "k"]], stops: true },
  { name: "DEL of a missing key", between: [["DEL", "k"]], stops: false },
  { name: "GET", before: [["SET", "k", "1"]], between: [["GET", "k"]], stops: false },
  { name: "a key beside it", between: [["SET", "{k}2", "1"]], stops: false },
  { name: "EXPIRE", before: [["SET", "k", "1"]], between: [["EXPIRE", "k", "100"]], stops: true },
  {
    name: "PERSIST",
    before: [["SET", "k", "1", "EX", "100"]],
    between: [["PERSIST", "k"]],
    stops: true,
  },
  { name: "APPEND", before: [["SET", "k", "1"]], between: [["APPEND", "k", "1"]], stops: true },
  {
    name: "APPEND to a long string",
    before: [["SET", "k", "x".repeat(5000)]],
    between: [["APPEND", "k", "1"]],
    stops: true,
  },
  { name: "INCR", before: [["SET", "k", "1"]], between: [["INCR", "k"]], stops: true },
  {
    name: "INCRBYFLOAT",
    before: [["SET", "k", "1"]],
    between: [["INCRBYFLOAT", "k", "1"]],
    stops: true,
  },
  {
    name: "SETRANGE of nothing",
    before: [["SET", "k", "1"]],
    between: [["SETRANGE", "k", "0", ""]],
    stops: false,
  },
  {
    name: "SETRANGE",
    before: [["SET", "k", "1"]],
    between: [["SETRANGE", "k", "9", "x"]],
    stops: true,
  },
  { name: "GETEX", before: [["SET", "k", "1"]], between: [["GETEX", "k", "EX", "9"]], stops: true },
  { name: "GETDEL", before: [["SET", "k", "1"]], between: [["GETDEL", "k"]], stops: true },
  { name: "GETSET", between: [["GETSET", "k", "1"]], stops: true },
  {
    name: "SETNX refused",
    before: [["SET", "k", "1"]],
    between: [["SETNX", "k", "1"]],
    stops: false,
  },
  { name: "MSET", between: [["MSET", "a", "1", "k", "2"]], stops: true },
  {
    name: "MSETNX refused",
    before: [["SET", "a", "1"]],
    between: [["MSETNX", "k", "1", "a", "2"]],
    stops: false,
  },
  {
    name: "RENAME away",
    before: [["SET", "k", "1"]],
    between: [["RENAME", "k", "b"]],
    stops: true,
  },
  {
    name: "RENAME onto",
    before: [["SET", "b", "1"]],
    between: [["RENAME", "b", "k"]],
    stops: true,
  },
  { name: "COPY onto", before: [["SET", "b", "1"]], between: [["COPY", "b", "k"]], stops: true },
  { name: "COPY from", before: [["SET", "k", "1"]], between: [["COPY", "k", "b"]], stops: false },
  { name: "MOVE away", before: [["SET", "k", "1"]], between: [["MOVE", "k", "1"]], stops: true },
  {
    name: "the same key in another database",
    between: [
      ["SELECT", "1"],
      ["SET", "k", "1"],
    ],
    stops: false,
  },
  {
    name: "MOVE in",
    between: [
      ["SELECT", "1"],
      ["SET", "k", "1"],
      ["MOVE", "k", "0"],
    ],
    stops: true,
  },
  { name: "FLUSHALL", before: [["SET", "k", "1"]], between: [["FLUSHALL"]], stops: true },
  {
    name: "FLUSHDB ASYNC",
    before: [["SET", "k", "1"]],
    between: [["FLUSHDB", "ASYNC"]],
    stops: true,
  },
  {
    name: "FLUSHALL of others",
    before: [["SET", "b", "1"]],
    between: [["FLUSHALL"]],
    stops: false,
  },
  {
    name: "FLUSHDB elsewhere",
    before: [["SET", "k", "1"]],
    between: [["SELECT", "1"], ["SET", "x", "1"], ["FLUSHDB"]],
    stops: false,
  },
  {
    name: "a write after FLUSHALL",
    between: [["SET", "x", "1"], ["FLUSHALL"], ["SET", "k", "1"]],
    stops: true,
  },
  {
    name: "SWAPDB away",
    before: [["SET", "k", "1"]],
    between: [["SWAPDB", "0", "1"]],
    stops: true,
  },
  {
    name: "SWAPDB in",
    between: [
      ["SELECT", "1"],
      ["SET", "k", "1"],
      ["SWAPDB", "0", "1"],
    ],
    stops: true,
  },
  {
    name: "SWAPDB without the key",
    between: [
      ["SELECT", "1"],
      ["SET", "x", "1"],
      ["SWAPDB", "0", "1"],
    ],
    stops: false,
  },
  {
    name: "SWAPDB of others",
    before: [["SET", "k", "1"]],
    between: [["SWAPDB", "2", "1"]],
    stops: false,
  },
  {
    name: "SWAPDB, then a write here",
    between: [
      ["SWAPDB", "0", "1"],
      ["SET", "k", "1"],
    ],
    stops: true,
  },
  {
    name: "SWAPDB, then a write there",
    between: [
      ["SWAPDB", "0", "1"],
      ["SELECT", "1"],
      ["SET", "k", "1"],
    ],
    stops: false,
  },
  {
    name: "expired meanwhile, not looked at",
    before: [["SET", "k", "1", "PX", "50"]],
    between: [],
    wait: 100,
    stops: true,
  },
  {
    name: "expired meanwhile, looked at",
    before: [["SET", "k", "1", "PX", "50"]],
    between: [["GET", "k"]],
    wait: 100,
    stops: true,
  },
  {
    name: "one of several keys",
    before: [["SET", "c", "1"]],
    watched: ["a", "b", "c", "a"],
    between: [["DEL", "c"]],
    stops: true,
  },
];

test("WATCH aborts a transaction only after relevant changes", async () => {
  for (const instance of await startEngines()) {
    for (const { name, before, between, wait, watched, stops } of watchCases) {
      const first = new Session(instance);
      const second = new Session(instance);
      for (const argv of before ?? []) second.call(...argv);
      expect(first.call("WATCH", ...(watched ?? ["k"]))).toBe("OK");
      first.nowMs += wait ?? 0;
      second.nowMs = first.nowMs;
      for (const argv of between) {
        const reply = second.call(...argv);
        expect({ name, argv, error: message(reply) }).toEqual({ name, argv, error: "" });
      }
      first.call("MULTI");
      first.call("EXISTS", "k");
      const reply = first.call("EXEC");
      expect({ name, stopped: reply === null }).toEqual({ name, stopped: stops });
      expect(instance.engine.clientWord(first.handle, Client.WatchCount)).toBe(0);
      // After EXEC, no key is watched any more.
      second.call("SELECT", "0");
      second.call("SET", "k", "later");
      first.call("MULTI");
      expect(first.call("EXEC")).toEqual([]);
      second.call("FLUSHALL");
      first.free();
      second.free();
    }
    expect(sound(instance)).toBe(true);
  }
});

test("a key that was already expired when it was watched does not abort EXEC", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    const other = new Session(instance);
    const expired = (between: string[][]): Reply | undefined => {
      other.call("FLUSHALL");
      other.call("SET", "k", "1", "PX", "10");
      session.nowMs += 50;
      other.nowMs = session.nowMs;
      session.call("WATCH", "k");
      for (const argv of between) other.call(...argv);
      session.call("MULTI");
      session.call("PING");
      return session.call("EXEC");
    };
    expect(expired([])).not.toBe(null);
    expect(expired([["GET", "k"]])).not.toBe(null);
    expect(expired([["DEL", "k"]])).not.toBe(null);
    expect(expired([["FLUSHALL"]])).not.toBe(null);
    expect(expired([["SWAPDB", "0", "1"]])).not.toBe(null);
    expect(expired([["SET", "k", "2"]])).toBe(null);
    expect(
      expired([
        ["GET", "k"],
        ["SET", "k", "2"],
      ]),
    ).toBe(null);
    expect(expired([["FLUSHALL"], ["SET", "k", "2"]])).toBe(null);
  }
});

test("the client's own writes abort EXEC, and UNWATCH, DISCARD and a disconnection end WATCH", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    const exec = (): Reply | undefined => {
      session.call("MULTI");
      session.call("PING");
      return session.call("EXEC");
    };
    session.call("SET", "warm", "1");
    session.call("FLUSHALL");
    const before = engine.usedMemory;
    session.call("WATCH", "k");
    session.call("SET", "k", "1");
    expect(exec()).toBe(null);
    session.call("WATCH", "k");
    session.call("SET", "k", "2");
    session.call("UNWATCH");
    expect(exec()).not.toBe(null);
    session.call("WATCH", "k");
    session.call("MULTI");
    session.call("SET", "k", "x".repeat(10_000));
    expect(engine.counters.stat(Stat.ClientMemory)).toBeGreaterThan(10_000);
    expect(session.call("DISCARD")).toBe("OK");
    expect(engine.counters.stat(Stat.ClientMemory)).toBe(0);
    new Session(instance).call("SET", "k", "3");
    expect(exec()).not.toBe(null);
    // A client disconnects while it watches keys and queues commands.
    const gone = new Session(instance);
    gone.call("WATCH", "k", "l", "m");
    gone.call("MULTI");
    gone.call("SET", "k", "x".repeat(10_000));
    gone.free();
    expect(session.call("SET", "k", "4")).toBe("OK");
    session.call("FLUSHALL");
    // One client is still open.
    expect(engine.usedMemory - before).toBeLessThanOrEqual(256);
    expect(engine.counters.stat(Stat.ClientMemory)).toBe(0);
    expect(sound(instance)).toBe(true);
  }
});

test("an expired key marks only clients that watch it, not one that reuses a freed record", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const setter = new Session(instance);
    setter.call("SET", "k", "1", "PX", "10");
    const gone = new Session(instance);
    gone.call("MULTI");
    gone.call("PING");
    gone.free();
    // Uses the memory of the freed client state.
    const next = new Session(instance);
    expect(next.handle).toBe(gone.handle);
    const watcher = next;
    watcher.setFlag(ClientFlag.NoEvict, true);
    engine.setClientFlag(watcher.handle, ClientFlag.ReadOnly, true);
    setter.call("WATCH", "k");
    engine.expireCycle(setter.nowMs + 1_000, 1_000);
    expect(setter.flags & ClientFlag.DirtyCas).not.toBe(0);
    expect(watcher.flags).toBe(ClientFlag.NoEvict | ClientFlag.ReadOnly);
  }
});

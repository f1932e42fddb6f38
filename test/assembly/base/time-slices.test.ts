import { beforeAll, expect, test } from "bun:test";
import { Region, Stat } from "../../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { encode, Session, startEngine, startEngines } from "../../support/engine/harness.ts";
import { buildNames, loadBuilds } from "../../support/engine/unit-module.ts";

/**
 * A call of the engine returns to the host after a certain amount of work, so that one client cannot block the
 * others.
 */

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const members = Array.from({ length: 500 }, (_, at) => `m${at}`);

function repeated(words: readonly string[], times: number): Buffer {
  return Buffer.concat(Array.from({ length: times }, () => encode(words)));
}

const overAndOver = Math.floor((5000 * 2) / Region.SliceArguments);

/** Returns in how many slices the input of a new client is processed. */
async function slicesOf(...input: readonly Buffer[]): Promise<number[]> {
  const instances = await startEngines();
  return instances.map((instance) => {
    const session = new Session(instance);
    for (const bytes of input) session.feed(bytes);
    return session.slices;
  });
}

test("many small commands run in slices with a limited number of arguments", async () => {
  const slices = await slicesOf(repeated(["GET", "k"], 5000));
  expect(slices).toEqual(buildNames.map(() => overAndOver));
});

test("commands with 502 arguments run in slices of three", async () => {
  expect(await slicesOf(repeated(["SADD", "s", ...members], 20))).toEqual(buildNames.map(() => 6));
});

test("input in the client's own buffer runs in slices, too", async () => {
  const bytes = repeated(["GET", "k"], 5000);
  const slices = await slicesOf(bytes.subarray(0, 7), bytes.subarray(7));
  expect(slices).toEqual(buildNames.map(() => overAndOver));
});

test("a transaction is never divided", async () => {
  const queued = Array.from({ length: 20 }, () => encode(["SADD", "s", ...members]));
  expect(await slicesOf(encode(["MULTI"]), ...queued, encode(["EXEC"]))).toEqual(
    buildNames.map(() => 0),
  );
});

/** A client of an engine whose clock is a second ahead of the time that the call was given. */
async function lateSessions() {
  const startMs = 1_700_000_000_000;
  const builds = await loadBuilds(() => startMs + 1000);
  return builds.map((build) => new Session(startEngine(build), { nowMs: startMs }));
}

const megabyte = "x".repeat(1 << 20);

test.each([
  ["an expensive command", 1, [["SUNIONSTORE", "t", "s"]]],
  ["a cheap command that takes much memory", 1, [["SETBIT", "new", "80000000", "1"]]],
  ["a cheap command that frees much memory", 1, [["SET", "large", "v"]]],
  ["a cheap command with a long reply", 1, [["GETRANGE", "large", "0", "40000"]]],
  ["a walk to the middle of a long list", 1, [["LINDEX", "list", "1500"]]],
  ["a look at the start of a long list", 0, [["LRANGE", "list", "0", "9"]]],
  ["a transaction", 1, [["MULTI"], ["SUNIONSTORE", "t", "s"], ["GET", "k"], ["EXEC"]]],
  ["40 cheap commands", 1, Array.from({ length: 40 }, () => ["GET", "k"])],
  ["16 cheap commands", 0, Array.from({ length: 16 }, () => ["SET", "k", "v"])],
])("after %s, the engine returns %d times for a new time", async (_, slices, commands) => {
  for (const session of await lateSessions()) {
    for (const fill of [
      ["SADD", "s", "m"],
      ["RPUSH", "list", ...Array(6).fill(members).flat()],
      ["SET", "large", megabyte],
      ["SET", "k", "v"],
    ]) {
      session.feed(encode(fill));
    }
    session.slices = 0;
    session.feed(Buffer.concat([...commands, ["PING"]].map(encode)));
    expect(session.slices).toBe(slices);
  }
});

test("expensive commands run in one slice while no time passes", async () => {
  const input = [encode(["SADD", "s", ...members]), repeated(["SUNIONSTORE", "t", "s"], 46)];
  expect(await slicesOf(...input)).toEqual(buildNames.map(() => 0));
});

test("a time to live begins after the eviction that made room for the key", async () => {
  for (const session of await lateSessions()) {
    const { engine, nowMs } = session;
    session.call("SET", "large", megabyte);
    engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysRandom);
    engine.setSetting(Setting.MaxMemory, engine.counters.stat(Stat.UsedMemory) - 500_000);
    engine.setSetting(Setting.Gates, Gate.MaxMemory);
    expect(session.call("SET", "lock", "A", "PX", "200")).toBe("OK");
    expect(session.call("PEXPIRETIME", "lock")).toBe(nowMs + 1200);
  }
});

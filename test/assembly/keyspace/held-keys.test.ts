/** Expired keys that are only hidden, because the clock may be wrong. */
import { expect } from "bun:test";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import type { Session } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { expectReplies, message, testEngines } from "../../support/engine/transcript.ts";

const YEAR_MS = 365 * 86_400_000;

function jumpAhead(session: Session): void {
  session.call("SET", "k", "v", "EX", 1000);
  session.call("HSETEX", "h", "EX", 1000, "FIELDS", 1, "f", "v");
  session.call("HSET", "h", "lasting", "v");
  session.nowMs += YEAR_MS;
  session.engine.expiry.hold(session.nowMs);
  session.engine.expireCycle(session.nowMs, 1e6);
}

testEngines("held keys and fields are hidden, and return with the clock", (session) => {
  jumpAhead(session);
  expectReplies(session, [
    ["GET k", null],
    ["HGET h f", null],
    ["HLEN h", 1],
    ["SCAN 0", ["0", ["h"]]],
  ]);
  expect(session.engine.expiry.countHeld()).toBe(2);
  session.nowMs -= YEAR_MS;
  expectReplies(session, [
    ["GET k", "v"],
    ["HGET h f", "v"],
  ]);
});

testEngines("new keys expire meanwhile, and the held ones when the hold ends", (session) => {
  const { engine } = session;
  jumpAhead(session);
  session.call("SET", "{k}new", "v", "PX", 5);
  engine.expireCycle(session.nowMs + 10, 1e6);
  expect(session.call("DBSIZE")).toBe(2);
  engine.expiry.hold(0);
  engine.expireCycle(session.nowMs + 10, 1e6);
  expect([session.call("DBSIZE"), session.call("HLEN", "h")]).toEqual([1, 1]);
});

testEngines("held keys make room for writes, one by one, and live keys do not", (session) => {
  const { engine } = session;
  const value = "x".repeat(1000);
  batch(
    session,
    Array.from({ length: 300 }, (_, at) => ["SET", `{a}${at}`, value, "EX", "9"]),
  );
  jumpAhead(session);
  engine.setSetting(Setting.MaxMemory, engine.usedMemory);
  engine.setSetting(Setting.Gates, Gate.MaxMemory);
  let count = 0;
  const write = () => session.call("SET", `{b}${count++}`, value, "EX", 9);
  while (count < 100) expect(write()).toBe("OK");
  expect(engine.expiry.countHeld()).toBeWithin(150, 210);
  let reply = write();
  while (reply === "OK") reply = write();
  expect(message(reply)).toStartWith("OOM");
  expect(session.call("DBSIZE")).toBe(count);
  engine.expireCycle(session.nowMs, 1e6);
  expect(engine.expiry.countHeld(), "the held field is freed, too").toBe(0);
});

testEngines("a held key leaves its slot when MIGRATE is to remove it", (session) => {
  jumpAhead(session);
  const sizes = [false, true].map((removes) => {
    expect(
      session.engine.transfer.begin(0, Buffer.from("k"), session.nowMs, removes),
    ).toBeUndefined();
    return session.call("DBSIZE");
  });
  expect(sizes).toEqual([2, 1]);
});

testEngines(
  "what has expired before the hold's beginning is deleted, also in a hash",
  (session) => {
    const { engine, nowMs } = session;
    for (const seconds of [10, 30]) {
      session.call("SET", `k${seconds}`, "v", "EX", seconds);
      session.call("HSETEX", "small", "EX", seconds, "FIELDS", 1, seconds, "v");
      session.call("HSETEX", "large", "EX", seconds, "FIELDS", 1, seconds, "v".repeat(1000));
    }
    engine.expiry.hold(nowMs + YEAR_MS, nowMs + 20_000);
    engine.expireCycle(nowMs + YEAR_MS, 1e6);
    expectReplies(session, [
      ["MGET k10 k30", [null, "v"]],
      ["HKEYS small", ["30"]],
      ["HKEYS large", ["30"]],
    ]);
  },
);

testEngines("even a firm hold yields to an eviction policy", (session) => {
  const { engine } = session;
  session.call("SET", "large", "x".repeat(100_000), "EX", 9);
  session.call("SET", "live", "v");
  session.nowMs += YEAR_MS;
  engine.expiry.hold(session.nowMs);
  engine.expiry.setFirm(true);
  engine.setSetting(Setting.MaxMemory, engine.usedMemory - 20_000);
  engine.setSetting(Setting.Gates, Gate.MaxMemory);
  expect(message(session.call("SET", "new", "v"))).toStartWith("OOM");
  engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysRandom);
  expectReplies(session, [
    ["SET new v", "OK"],
    ["GET live", "v"],
  ]);
});

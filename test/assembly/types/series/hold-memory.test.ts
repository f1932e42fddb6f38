/** When hidden samples give way to other uses of memory. */
import { expect } from "bun:test";
import { Gate, MaxMemoryPolicy, Setting } from "../../../../assembly/settings.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";
import { fill, infoOf, run } from "./support.ts";

const VALUE = "x".repeat(1000);
const isHiding = ({ engine, nowMs }) => engine.holds.list(nowMs, 1).length > 0;

function hideSamples(session, roomBytes, policy = MaxMemoryPolicy.NoEviction) {
  const { engine } = session;
  fill(session, "k", 30_000);
  run(session, "TS.ALTER k RETENTION 5000");
  engine.setSetting(Setting.MaxMemoryPolicy, policy);
  engine.setSetting(Setting.MaxMemory, engine.usedMemory + roomBytes);
  engine.setSetting(Setting.Gates, Gate.MaxMemory);
}

testEngines("large requests and unread replies free no hidden samples", (session) => {
  hideSamples(session, 1e6, MaxMemoryPolicy.VolatileLru);
  expect(message(session.call("SET", "x", VALUE.repeat(3000)))).toStartWith("OOM");
  session.engine.setSetting(Setting.MaxMemory, session.engine.usedMemory + 1e6);
  session.engine.setSetting(Setting.HostMemory, 1e6 + 2000);
  run(session, "SET a b");
  session.engine.setSetting(Setting.HostMemory, 1e8);
  expect(message(session.call("SET", "a", "b"))).toStartWith("OOM");
  session.engine.setSetting(Setting.HostMemory, 0);
  expect(isHiding(session)).toBe(true);
});

testEngines("noeviction refuses writes until the hidden samples are freed by hand", (session) => {
  hideSamples(session, -2000);
  expect(message(session.call("SET", "a", "b"))).toStartWith("OOM");
  expect(isHiding(session)).toBe(true);
  run(session, "TS.ALTER k HIDDEN FREE", "SET a b");
});

testEngines("hidden samples stay if writes would be refused without them too", (session) => {
  hideSamples(session, 1e5, MaxMemoryPolicy.VolatileLru);
  run(session, "SETRANGE x 2000000 a");
  expect(message(session.call("SET", "a", "b"))).toStartWith("OOM");
  expect(isHiding(session)).toBe(true);
});

for (const policy of ["VolatileLru", "VolatileRandom"]) {
  testEngines(
    `${policy} evicts a cache first, and frees hidden samples before it refuses`,
    (session) => {
      hideSamples(session, 50_000, MaxMemoryPolicy[policy]);
      for (let at = 0; at < 300; at++) run(session, `SET cache${at} ${VALUE} EX 999`);
      expect(session.call("DBSIZE")).toBeLessThan(300);
      expect(isHiding(session)).toBe(true);
      for (let at = 0; isHiding(session); at++) run(session, `SET lasting${at} ${VALUE}`);
    },
  );
}

testEngines("hidden samples go before a series with an expiry time", (session) => {
  run(session, "TS.CREATE other", "EXPIRE other 999");
  hideSamples(session, -2000, MaxMemoryPolicy.VolatileLru);
  expect([session.call("DBSIZE"), isHiding(session)]).toEqual([2, false]);
});

for (const excessBytes of [2000, 60_000]) {
  testEngines(`a repair keeps all samples ${excessBytes} bytes above maxmemory`, (session) => {
    run(session, "SETRANGE x 100000 a");
    hideSamples(session, -excessBytes);
    run(session, "TS.ALTER k RETENTION 0");
    expect(infoOf(session, "k").totalSamples).toBe(30_000);
  });
}

testEngines("a full server frees hidden samples on request, but takes no labels", (session) => {
  hideSamples(session, 1e5);
  run(session, "SETRANGE x 2000000 a", "MULTI", "TS.ALTER k HIDDEN FREE", "EXEC");
  expect(isHiding(session)).toBe(false);
  run(session, "TS.ALTER k RETENTION 9 HIDDEN FREE");
  for (const options of ["RETENTION 9 LABELS a b", "HIDDEN LABELS retention b"])
    expect(message(session.call("TS.ALTER", "k", ...options.split(" ")))).toStartWith("OOM");
});

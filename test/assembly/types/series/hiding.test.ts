/** Samples that a jump or a shorter retention hides: when they are kept, how they return, and when they are freed. */
import { expect } from "bun:test";
import { ClientFlag, HoldCause, LoadStatus } from "../../../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../../../assembly/settings.ts";
import { Session } from "../../../support/engine/harness.ts";
import { testJournaled, writes } from "../../../support/engine/journal-steps.ts";
import { loadAll, snapshotOf } from "../../../support/engine/rdb.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";
import { DAY, fill, infoOf, passTime, run, trustClock } from "./support.ts";

const RETENTION = 5_000_000;
/** In seconds, as `fill` takes it. */
const WRONG = 1e8;
const holdsOf = (session) => session.engine.holds.list(session.nowMs, 100);
const samplesOf = (session, key = "k") => infoOf(session, key).totalSamples;
const bytesOf = (session) => infoOf(session, "k").memoryUsage;

function addSensor(session, key = "k", retention = RETENTION) {
  run(session, `TS.CREATE ${key} RETENTION ${retention}`);
  fill(session, key, 4320);
}

function restart({ engine }) {
  expect(loadAll(engine, snapshotOf(engine))).toBe(LoadStatus.Done);
}

function undoAll(session) {
  for (const { cause, undo } of holdsOf(session))
    run(session, cause === HoldCause.Jump ? `TS.DEL k ${undo} +` : `TS.ALTER k RETENTION ${undo}`);
}

testEngines("memory stays level while a clock is wrong, and the history returns", (session) => {
  addSensor(session);
  const bytes = bytesOf(session);
  fill(session, "k", 50_000, WRONG);
  expect(bytesOf(session)).toBeLessThan(3 * bytes);
  session.call("RESTORE", "k", 0, Buffer.from(session.call("DUMP", "k"), "latin1"), "REPLACE");
  expect(holdsOf(session)).toMatchObject([{ samples: 4320, leftMs: DAY }]);
  undoAll(session);
  expect([samplesOf(session), holdsOf(session), infoOf(session, "k").labels]).toEqual([
    4320,
    [],
    [],
  ]);
});

testEngines(
  "several mistakes in a row are undone, with the samples that came in between",
  (session) => {
    addSensor(session);
    run(session, "TS.ALTER k RETENTION 5000");
    expect(message(session.call("TS.ADD", "k", 5, 1))).toContain("shortened");
    fill(session, "k", 600, 4320);
    for (let jump = 1; jump < 7; jump++) fill(session, "k", 20, jump * WRONG);
    run(session, "TS.ALTER k RETENTION 50");
    restart(session);
    undoAll(session);
    expect([samplesOf(session), holdsOf(session)]).toEqual([4920, []]);
  },
);

testEngines("a partial repair loses nothing, and the next command completes it", (session) => {
  addSensor(session);
  fill(session, "k", 5, WRONG);
  fill(session, "k", 5, WRONG - 10);
  run(session, `TS.DEL k ${WRONG * 1000} +`);
  expect(samplesOf(session)).toBe(5);
  undoAll(session);
  expect(samplesOf(session)).toBe(4320);
});

testEngines("one command repairs a source and its destinations", (session) => {
  const names = ["avg", "twa"];
  const contents = () =>
    ["k", ...names].map((key) => session.call("TS.RANGE", key, "-", "+", "LATEST"));
  for (const retention of [0, 100_000]) {
    run(session, "FLUSHALL", `TS.CREATE k RETENTION ${retention}`);
    for (const name of names)
      run(
        session,
        `TS.CREATE ${name} RETENTION 900000`,
        `TS.CREATERULE k ${name} AGGREGATION ${name} 7000`,
      );
    fill(session, "k", 2000);
    const before = contents();
    fill(session, "k", 9000, WRONG);
    restart(session);
    expect(holdsOf(session)).toHaveLength(1);
    undoAll(session);
    expect(contents()).toEqual(before);
    expect(session.engine.holds.passTime(session.nowMs, 0)).toBe(0);
  }
});

testEngines("backfills, slow sensors and pauses hide nothing", (session) => {
  addSensor(session);
  const bytes = bytesOf(session);
  fill(session, "k", 50_000, 4320);
  expect(bytesOf(session)).toBeLessThan(2 * bytes);
  trustClock(session);
  for (let round = 1; round < 9; round++) {
    run(session, `TS.ADD slow ${round * round * DAY} 1 RETENTION 1000`);
    run(session, `TS.ADD bursts ${session.nowMs - 1} 1 RETENTION 1000`, "TS.ADD bursts * 1");
    expect(holdsOf(session)).toEqual([]);
    passTime(session, round * DAY);
  }
  run(session, `TS.ADD bursts ${session.nowMs - 1} 1`, "TS.ADD bursts * 1");
  session.nowMs += 99 * DAY;
  run(session, "TS.ADD bursts * 1");
  expect(holdsOf(session)).toHaveLength(1);
});

testJournaled("the day is running time, outlasts a restart, and takes few writes", (session) => {
  session.nowMs = 1e12;
  addSensor(session);
  run(session, "TS.ALTER k RETENTION 5000");
  session.journalText();
  session.nowMs += 999 * DAY;
  for (let minute = 0; minute < 1024; minute++) passTime(session, 60_000);
  expect(writes(session)).toHaveLength(10);
  restart(session);
  passTime(session, 415 * 60_000);
  session.engine.setSetting(Setting.Replica, 1);
  passTime(session, 60_000);
  expect(holdsOf(session)).toMatchObject([{ samples: 4314, leftMs: 0 }]);
  session.engine.setSetting(Setting.Replica, 0);
  passTime(session, 0);
  expect(writes(session).at(-1)).toBe("TS.ALTER k HIDDEN holds/");
  expect(bytesOf(session)).toBeLessThan(500);
});

testEngines("memory is taken from as few series as needed, and from no other key", (session) => {
  const { engine } = session;
  for (const key of "abcd") {
    addSensor(session, key);
    run(session, `TS.ALTER ${key} RETENTION 5000`);
  }
  for (const policy of [MaxMemoryPolicy.VolatileLru, MaxMemoryPolicy.AllKeysLru]) {
    engine.setSetting(Setting.MaxMemoryPolicy, policy);
    engine.setSetting(Setting.MaxMemory, engine.usedMemory - 500);
    expect(engine.evictsInVain(session.nowMs)).toBe(false);
  }
  engine.setSetting(Setting.MaxMemory, 0);
  expect([holdsOf(session).length, session.call("DBSIZE")]).toEqual([2, 4]);
});

testEngines("a journal without holds frees samples as its writer did", (session) => {
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  addSensor(session);
  for (const line of ["TS.ALTER k RETENTION 5000", "TS.ALTER k RETENTION 0", "TS.ADD k 1000 7"])
    primary.call(...line.split(" "));
  expect(session.call("TS.RANGE", "k", 0, 9000)).toEqual([[1000, "7"]]);
});

testEngines("HIDDEN refuses all that it does not know", (session) => {
  addSensor(session);
  const malformed = ["holds/1/0/0/0/5/5/5/", "holds/2/0/", `holds/${"2/0/0/0/0/0/0/".repeat(5)}`];
  for (const rest of ["now", "holds/", "SKIP RETENTION 5", ...malformed])
    expect(message(session.call("TS.ALTER", "k", "HIDDEN", ...rest.split(" ")))).toContain("FREE");
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  for (const text of malformed) primary.call("TS.ALTER", "k", "HIDDEN", text);
  expect(session.engine.holds.passTime(session.nowMs, 0)).toBe(0);
});

testEngines("HIDDEN FREE works together with other options", (session) => {
  for (const options of ["RETENTION 1000 HIDDEN FREE", "HIDDEN FREE RETENTION 1000"]) {
    run(session, "DEL k");
    addSensor(session);
    run(session, `TS.ALTER k ${options}`);
    expect(holdsOf(session)).toEqual([]);
    expect(bytesOf(session)).toBeLessThan(500);
  }
});

for (const mistake of ["a jump", "a shorter retention", "turning it on"]) {
  testEngines(`retention by the clock deletes a series only a day after ${mistake}`, (session) => {
    const { engine } = session;
    engine.setSetting(Setting.SeriesFollowClock, Number(mistake !== "turning it on"));
    trustClock(session);
    run(session, `TS.ADD k * 1 RETENTION ${mistake === "turning it on" ? 10 : 9 * DAY}`);
    passTime(session, 1000);
    engine.setSetting(Setting.SeriesFollowClock, 1);
    if (mistake === "a jump") session.nowMs += 99 * DAY;
    if (mistake === "a shorter retention") run(session, "TS.ALTER k RETENTION 10");
    passTime(session, 0);
    restart(session);
    passTime(session, DAY - 1);
    expect(holdsOf(session)).toMatchObject([{ samples: 1 }]);
    passTime(session, 1);
    expect(session.call("EXISTS", "k")).toBe(0);
  });
}

testEngines(
  "a large Bloom filter gets the memory of hidden samples only when they are freed",
  (session) => {
    const { engine } = session;
    fill(session, "k", 30_000);
    const reserve = () => message(session.call("BF.RESERVE", "b", 0.01, 2e6));
    reserve();
    const bytes = session.call("BF.INFO", "b", "SIZE")[0];
    run(session, "DEL b");
    engine.lazyFree(1e6);
    engine.setSetting(Setting.MaxMemory, engine.usedMemory + bytes - 8000);
    expect(reserve()).toContain("OOM");
    run(session, "TS.ALTER k RETENTION 1");
    expect(reserve()).toContain("OOM");
    run(session, "TS.ALTER k HIDDEN FREE");
    expect(reserve()).toBe("");
  },
);

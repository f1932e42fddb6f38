/**
 * Tests jumps in the timestamps of a series: how they are detected, which deletion is suggested to undo them, and their
 * effect on compaction destinations and replicas.
 */
import { expect } from "bun:test";
import { Stat } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { message, testEngines } from "../../../support/engine/transcript.ts";
import { DAY, infoOf, passTime, run, trustClock } from "./support.ts";

const HOUR = DAY / 24;
const STEP = HOUR / 6;
const NOW = 20_000 * DAY;
const WRONG = NOW + 1000 * DAY;
const holdsOf = (session) => session.engine.holds.list(session.nowMs, 100);
const samplesOf = (session, key = "k") => infoOf(session, key).totalSamples;

/** Adds samples while the server's clock shows their time. */
function record(session, from, to, step = STEP) {
  for (let time = from; time <= to; time += step) {
    session.nowMs = time;
    run(session, "TS.ADD k * 1");
  }
}

function addSensor(session, retention, bucket = 0) {
  session.nowMs = NOW;
  trustClock(session);
  run(session, `TS.CREATE k RETENTION ${retention}`, `TS.CREATE d RETENTION ${30 * DAY}`);
  if (bucket > 0) run(session, `TS.CREATERULE k d AGGREGATION avg ${bucket}`);
  record(session, NOW - 7 * DAY, NOW);
}

function repair(session, nowMs = NOW) {
  session.nowMs = nowMs;
  const [{ key, undo, wrongTo }] = holdsOf(session);
  run(session, `TS.DEL ${Buffer.from(key)} ${undo} ${wrongTo}`);
  expect(holdsOf(session)).toEqual([]);
}

testEngines("the undo of a stray sample spares correct samples, and is final", (session) => {
  addSensor(session, DAY);
  run(session, `TS.ADD k ${NOW + 4 * HOUR} 1`);
  record(session, NOW + STEP, NOW + 3 * HOUR);
  expect(holdsOf(session)).toMatchObject([{ deletes: 1 }]);
  repair(session, session.nowMs);
  record(session, NOW + 3 * HOUR + STEP, NOW + 9 * HOUR);
  expect([samplesOf(session), holdsOf(session)]).toEqual([145, []]);
});

testEngines("no deletion is offered once correct samples have caught up", (session) => {
  for (const [pause, expected] of [
    [STEP, []],
    [3 * HOUR, [{ undo: -1n, wrongTo: -1n }]],
  ]) {
    run(session, "FLUSHALL");
    addSensor(session, DAY);
    run(session, `TS.ADD k ${NOW + 4 * HOUR + 7} 1`);
    record(session, NOW + pause, NOW + 9 * HOUR);
    expect(holdsOf(session)).toMatchObject(expected);
  }
});

testEngines("wrong samples out of order need one undo, once the clock is right", (session) => {
  addSensor(session, DAY, HOUR);
  record(session, WRONG, WRONG);
  run(session, `TS.ADD k ${WRONG - 1000} 1`);
  expect(holdsOf(session)).toMatchObject([{ wrongTo: -1n, deletes: 2 }]);
  expect(message(session.call("TS.DEL", "k", "-", "+"))).toContain("has compactions");
  repair(session);
  expect([samplesOf(session), samplesOf(session, "d")]).toEqual([145, 168]);
});

for (const waitMs of [DAY - 1, DAY]) {
  testEngines(`a destination has a whole day if the jump arrives after ${waitMs} ms`, (session) => {
    addSensor(session, 0, DAY);
    record(session, WRONG, WRONG);
    passTime(session, waitMs);
    record(session, WRONG + DAY, WRONG + 3 * DAY, DAY);
    expect(holdsOf(session)).toMatchObject([{ samples: 8, leftMs: DAY }]);
    repair(session);
    expect(session.call("TS.RANGE", "d", 0, NOW - 1)).toHaveLength(7);
  });
}

testEngines("a destination that is repaired before its source is protected again", (session) => {
  addSensor(session, DAY, HOUR);
  record(session, WRONG, WRONG + 3 * HOUR);
  run(session, `TS.DEL d ${WRONG} +`);
  record(session, WRONG + 4 * HOUR, WRONG + 7 * HOUR);
  repair(session);
  expect(samplesOf(session, "d")).toBe(168);
});

testEngines("correct samples that arrive before the undo get their buckets", (session) => {
  addSensor(session, 0, HOUR);
  record(session, WRONG, WRONG + 3 * HOUR);
  record(session, NOW + STEP, NOW + 10 * HOUR);
  repair(session, session.nowMs);
  expect(samplesOf(session, "d")).toBe(178);
});

for (const clock of ["the sensor's", "the server's", "the server's reported"]) {
  testEngines(`a small step of ${clock} clock is a jump`, (session) => {
    addSensor(session, 7 * DAY);
    if (clock !== "the sensor's") session.nowMs += 12 * HOUR;
    if (clock === "the server's reported") passTime(session, 0);
    for (const extra of [0, 1, 2]) run(session, `TS.ADD k ${NOW + 12 * HOUR + extra} 1`);
    repair(session);
    expect(samplesOf(session)).toBe(1009);
  });
}

testEngines("a refusal names the sample or the clock that causes it", (session) => {
  const wrong = session.nowMs * 1000;
  run(session, `TS.ADD k ${wrong} 1 RETENTION 1000`);
  expect(message(session.call("TS.ADD", "k", "*", 1))).toEndWith(`TS.DEL key ${wrong} +`);
  expect(message(session.call("TS.INCRBY", "k", 1))).toEndWith(`TS.DEL key ${wrong} +`);
  run(session, `TS.DEL k ${wrong} +`);
  session.engine.setSetting(Setting.SeriesFollowClock, 1);
  expect(message(session.call("TS.ADD", "k", 5, 1))).toContain("ts-retention-follows-clock");
});

testEngines("the host learns of each command that brings hidden samples back", (session) => {
  const { counters } = session.engine;
  const repairs = (command) => {
    counters.resetStat(Stat.SeriesRepaired);
    run(session, command);
    return counters.stat(Stat.SeriesRepaired) === 1;
  };
  addSensor(session, DAY);
  expect(repairs(`TS.DEL k ${NOW} +`)).toBe(false);
  expect(repairs("TS.ALTER k RETENTION 5")).toBe(false);
  expect(repairs(`TS.CREATERULE k d AGGREGATION avg ${DAY}`)).toBe(true);
  expect(repairs("TS.DELETERULE k d")).toBe(false);
  expect(repairs(`TS.ALTER k RETENTION ${DAY}`)).toBe(true);
  record(session, WRONG, WRONG + HOUR);
  expect(repairs(`TS.DEL k ${WRONG} +`)).toBe(true);
  record(session, WRONG, WRONG + HOUR);
  expect(repairs("TS.DEL k - +")).toBe(false);
});

testEngines("twa buckets do not depend on hidden samples", (session) => {
  const [held, freed] = ["", " HIDDEN FREE"].map((option) => {
    run(session, "FLUSHALL", "TS.CREATE k", "TS.CREATE d", "TS.CREATERULE k d AGGREGATION twa 10");
    run(session, "TS.MADD k 5 100 k 48 1 k 51 2 k 52 3", `TS.ALTER k RETENTION 10${option}`);
    run(session, "TS.ADD k 45 7");
    return session.call("TS.RANGE", "d", "-", "+");
  });
  expect(held).toEqual(freed);
});

testEngines(
  "a series can be cleared after a gap that leaves earlier samples visible",
  (session) => {
    addSensor(session, DAY);
    run(session, `TS.ADD k ${NOW + 4 * HOUR} 1`);
    expect(holdsOf(session)).toHaveLength(1);
    run(session, "TS.DEL k - +");
    expect([samplesOf(session), holdsOf(session)]).toEqual([0, []]);
  },
);

testEngines("a range that includes hidden samples deletes them", (session) => {
  for (const [from, left] of [
    ["-", 0],
    [NOW - HOUR, 139],
  ]) {
    run(session, "FLUSHALL");
    addSensor(session, DAY);
    record(session, WRONG, WRONG + HOUR);
    run(session, `TS.DEL k ${from} +`);
    expect([samplesOf(session), holdsOf(session)]).toEqual([left, []]);
  }
});

/** Moving expiry times along with a step of the clock. */
import { expect } from "bun:test";
import { ClientFlag } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Session, sound, startEngine } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { testEngines } from "../../support/engine/transcript.ts";
import { loadBuild } from "../../support/engine/unit-module.ts";

const FIELDS = 3000;
const STEP_MS = 1_000_000_000;

function fill(session: Session): void {
  const commands = [["SET", "lasting", "v"]];
  for (let at = 0; at < FIELDS; at++) {
    commands.push(["SET", `{tag}${at}`, "v", "PX", String(1000 + at)]);
    commands.push(["HSETEX", "large", "PX", String(1000 + at), "FIELDS", "1", `f${at}`, "v"]);
  }
  for (const life of ["3000", "1000", "9000000", "2000"]) {
    commands.push(["HSETEX", "small", "PX", life, "FIELDS", "1", life, "v"]);
    commands.push(["SET", life, "v", "PX", life]);
  }
  commands.push(["HSET", "small", "lasting", "v"], ["PEXPIRE", "large", "7000"]);
  batch(session, commands);
  session.call("SELECT", 9);
  session.call("SET", "elsewhere", "v", "PX", 5000);
  session.call("SELECT", 0);
}

function lives(session: Session) {
  const names = Array.from({ length: FIELDS }, (_, at) => at);
  session.call("SELECT", 9);
  const elsewhere = session.call("PTTL", "elsewhere");
  session.call("SELECT", 0);
  const keys = ["lasting", "large", "1000", ...names.map((at) => `{tag}${at}`)];
  return [
    elsewhere,
    batch(
      session,
      keys.map((key) => ["PTTL", key]),
    ),
    session.call("HPTTL", "large", "FIELDS", FIELDS, ...names.map((at) => `f${at}`)),
    session.call("HPTTL", "small", "FIELDS", 4, "1000", "2000", "3000", "lasting"),
  ];
}

function step(session: Session, stepMs: number, spanMs: number) {
  const fromMs = session.nowMs;
  session.nowMs += stepMs;
  return session.engine.expiry.shift({ fromMs, untilMs: fromMs + spanMs, stepMs }, () => {
    expect(session.engine.journal.length).toBeLessThan(70_000);
    session.take();
  });
}

testEngines("keys and fields keep their lives, forward and back, and still expire", (session) => {
  fill(session);
  const before = lives(session);
  for (const stepMs of [STEP_MS, -STEP_MS]) {
    expect(step(session, stepMs, 1e7)).toEqual({ moved: 2 * FIELDS + 10, failed: 0 });
    session.engine.expireCycle(session.nowMs, 1e6);
    expect(lives(session)).toEqual(before);
  }
  session.engine.expireCycle(session.nowMs + 1e7, 1e6);
  expect([session.call("DBSIZE"), session.call("HLEN", "small")]).toEqual([2, 1]);
});

testEngines("times outside of the range stay as they are", (session) => {
  fill(session);
  const late = session.nowMs + 9_000_000;
  step(session, STEP_MS, 1e6);
  session.nowMs -= STEP_MS;
  expect(session.call("PEXPIRETIME", "9000000")).toBe(late);
  expect(session.call("HPEXPIRETIME", "small", "FIELDS", 1, "9000000")).toEqual([late]);
  expect(session.call("HKEYS", "small")).toEqual(["9000000", "1000", "2000", "3000", "lasting"]);
});

testEngines("a replica gets the same data, and journals the same bytes", async (session) => {
  session.engine.setSetting(Setting.Journal, 1);
  fill(session);
  step(session, STEP_MS, 1e6);
  const journal = session.journalText();
  const replica = startEngine(await loadBuild());
  replica.engine.setSetting(Setting.Journal, 1);
  replica.engine.setSetting(Setting.Replica, 1);
  const link = new Session(replica, { flags: ClientFlag.Primary, nowMs: 2 * session.nowMs });
  link.feed(Buffer.from(journal, "latin1"));
  expect(link.journalText() === journal).toBe(true);
  expect(replica.engine.debug.digest()).toBe(session.engine.debug.digest());
  expect(sound(replica)).toBe(true);
});

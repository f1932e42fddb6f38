/** Shared by the tests of time series. */
import { expect } from "bun:test";
import type { Session } from "../../../support/engine/harness.ts";
import { message } from "../../../support/engine/transcript.ts";

export const tsdb = (text: string) => ({ error: `ERR TSDB: ${text}` });

/** Returns the reply for a text such as `1 21.5, 2 22`. */
export function rows(text: string) {
  return text
    .split(", ")
    .map((row) => row.split(" ").map((word, at) => (at === 0 ? Number(word) : word)));
}

/** Runs commands that must not fail. */
export function run(session: Session, ...commands: string[]): void {
  for (const command of commands)
    expect(message(session.call(...command.split(" "))), command).toBe("");
}

export function infoOf(session: Session, ...words: string[]) {
  const reply = session.call("TS.INFO", ...words);
  return Object.fromEntries(
    reply.flatMap((name, at) => (at % 2 === 0 ? [[name, reply[at + 1]]] : [])),
  );
}

/** Adds a reading for each second from `first` on. */
export function fill(session: Session, key: string, count: number, first = 0): void {
  const words = [];
  for (let at = first; at < first + count; at++)
    words.push(key, at * 1000, Math.round(2000 + 300 * Math.sin(at / 50)) / 100);
  session.call("TS.ADD", ...words.splice(0, 3));
  for (let at = 0; at < words.length; at += 30_000)
    session.call("TS.MADD", ...words.slice(at, at + 30_000));
}

/** Returns whether a reply of TS.MARKS LATE includes the time. */
export function covers(intervals: number[], time: number): boolean {
  return intervals.some((from, at) => at % 2 === 0 && from <= time && time <= intervals[at + 1]);
}

export const DAY = 86_400_000;

/** Lets running time pass, with the wall clock in step, and then runs the periodic work. */
export function passTime(session: Session, elapsedMs: number): void {
  session.nowMs += elapsedMs;
  session.engine.holds.passTime(session.nowMs, elapsedMs);
  session.engine.expireCycle(session.nowMs, 100);
  // The session collects the journal only after a command.
  session.call("PING");
}

/** Makes the engine one that has run for a day on a steady clock, with its present settings. */
export function trustClock({ engine, nowMs }: Session): void {
  engine.holds.passTime(nowMs - DAY, 0);
  engine.holds.passTime(nowMs, DAY);
}

/** Tests of the engine that are lists of commands, each with its reply and what it adds to the journal. */
import { expect } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { journal } from "./expiring-fields.ts";
import type { Reply, Session } from "./harness.ts";
import { testEngines } from "./transcript.ts";

/** The time of these tests, in milliseconds. */
export const START = 1_000_000;

/** The commands of the journal are separated by "; ", without MULTI and EXEC. A primary gets no reply. */
export type JournalStep = readonly [command: string, reply: Reply | undefined, journal?: string];

export function expectSteps(session: Session, steps: readonly JournalStep[]): void {
  for (const [command, reply, journaled = ""] of steps) {
    const actual = session.call(...command.split(" "));
    expect<unknown>([actual, writes(session).join("; ")], command).toEqual([reply, journaled]);
  }
}

/** Returns the commands that were added to the journal since the last call. */
export function writes(session: Session): string[] {
  return journal(session).filter((line) => line !== "MULTI" && line !== "EXEC");
}

export function testJournaled(name: string, body: (session: Session) => void): void {
  testEngines(name, (session) => {
    session.engine.setSetting(Setting.Journal, 1);
    session.nowMs = START;
    body(session);
  });
}

export function testSteps(name: string, steps: readonly JournalStep[]): void {
  testJournaled(name, (session) => expectSteps(session, steps));
}

/** A write that is journaled unchanged. */
export function verbatim(command: string, reply: Reply): JournalStep {
  return [command, reply, command];
}

export function err(text: string): Reply {
  return { error: `ERR ${text}` };
}

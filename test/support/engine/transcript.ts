/** Tests of the engine that are lists of commands, each with its reply. */
import { expect, test } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { type Reply, Session, sound, startEngines } from "./harness.ts";

/** A command, whose words are separated by single spaces, and its reply. */
export type Exchange = readonly [command: string, reply: Reply];

export const syntaxError = { error: "ERR syntax error" };
export const notInteger = { error: "ERR value is not an integer or out of range" };
export const wrongType = {
  error: "WRONGTYPE Operation against a key holding the wrong kind of value",
};

/** The defaults of Redis 7.0. */
const encodingLimits = [
  [Setting.HashMaxListpackEntries, 512],
  [Setting.HashMaxListpackValue, 64],
  [Setting.ListMaxListpackSize, -2],
  [Setting.SetMaxIntsetEntries, 512],
  [Setting.ZsetMaxListpackEntries, 128],
  [Setting.ZsetMaxListpackValue, 64],
  [Setting.StreamNodeMaxBytes, 4096],
  [Setting.StreamNodeMaxEntries, 100],
  [Setting.HllSparseMaxBytes, 3000],
] as const;

export function expectReplies(session: Session, exchanges: readonly Exchange[]): void {
  const actual = exchanges.map(([command]) => [command, session.call(...command.split(" "))]);
  expect<unknown>(actual).toEqual(exchanges);
}

/** Runs `body` with a client of a new engine of each build, and then checks the engine's invariants. */
export function testEngines(name: string, body: (session: Session) => void | Promise<void>): void {
  test(name, async () => {
    for (const instance of await startEngines()) {
      for (const [setting, value] of encodingLimits) instance.engine.setSetting(setting, value);
      await body(new Session(instance));
      expect(sound(instance)).toBe(true);
    }
  });
}

export function testReplies(name: string, exchanges: readonly Exchange[]): void {
  testEngines(name, (session) => expectReplies(session, exchanges));
}

export function message(reply: Reply | undefined): string {
  return typeof reply === "object" && reply !== null && "error" in reply ? reply.error : "";
}

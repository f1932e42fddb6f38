/**
 * Tests that need more than Node.js: another program, or rights in the kernel. Without it they are skipped, and their
 * name says why. `npm test -- --no-skips`, which CI runs, fails if any test is skipped.
 */
import { describe, test } from "bun:test";

/** Takes the place of a test or a group that cannot run here. */
export function standIn(name: string, reason: string): void {
  test.skip(`${name} (skipped: ${reason})`, () => {});
}

/** Returns `register`, which is `test` or `describe`. If there is a reason, returns a twin of it that skips. */
export function unless<Register>(reason: string | undefined, register: Register): Register {
  if (reason === undefined) return register;
  const skip = (name: string): void => standIn(name, reason);
  return Object.assign(skip, { concurrent: skip, each: () => skip }) as Register;
}

/** Returns the reason to skip, if one of these programs is not installed. */
export function missingProgram(...programs: readonly string[]): string | undefined {
  const missing = programs.find((program) => Bun.which(program) === null);
  return missing && `no ${missing} here`;
}

export const missingRoot = process.geteuid?.() === 0 ? undefined : "needs root";

/** A command that succeeds only if the kernel and the user's rights allow the tests, and what it stands for. */
export interface Probe {
  readonly command: readonly string[];
  readonly what: string;
}

export interface Needs {
  readonly programs?: readonly string[];
  readonly probe?: Probe;
}

export function missingNeed({ programs = [], probe }: Needs): string | undefined {
  const missing = missingProgram(...programs, ...(probe?.command.slice(0, 1) ?? []));
  if (missing !== undefined || probe === undefined) return missing;
  return Bun.spawnSync([...probe.command]).success ? undefined : `no ${probe.what}`;
}

/** Like `describe`, for a group with these needs. */
export function describeWith(needs: Needs, name: string, body: () => void): void {
  unless(missingNeed(needs), describe)(name, body);
}

/** What the tests of this folder need of the machine. */
import { describe, expect, test } from "bun:test";
import { toolsAreRequired } from "../support/oracle.ts";

/** Builds and emulators are slow on a busy machine. */
export const SLOW_MS = 900_000;

/** A command that succeeds only if the kernel and the user's rights allow the tests, and what it stands for. */
export interface Probe {
  readonly command: readonly string[];
  readonly what: string;
}

export interface Needs {
  readonly programs?: readonly string[];
  readonly probe?: Probe;
}

/** Like `describe`. Without what it needs the group is skipped; in CI a missing program is a failure. */
export function describeWith(needs: Needs, name: string, body: () => void): void {
  const missing = needs.programs?.find((program) => Bun.which(program) === null);
  if (missing !== undefined && toolsAreRequired()) {
    test(name, () => expect.unreachable(`no ${missing} here, and ATOLL_REQUIRE_REDIS asks for it`));
  } else if (missing !== undefined) {
    test.skip(`${name} (skipped: no ${missing} here)`, () => {});
  } else if (needs.probe !== undefined && !Bun.spawnSync([...needs.probe.command]).success) {
    test.skip(`${name} (skipped: no ${needs.probe.what})`, () => {});
  } else {
    describe(name, body);
  }
}

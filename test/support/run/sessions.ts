/**
 * Linux divides the processors equally among sessions ("autogroup" in sched(7)), and each node of a box has its own. In
 * the session of the tests, all other nodes and boxes together would get as much as one of those, and miss their timeouts.
 */
import { attempt } from "../../../src/base/attempt.ts";

export const canDetach =
  attempt(() => Bun.spawnSync(["setpriv", "--pdeathsig", "TERM", "true"]).success) === true;

/**
 * Returns the options of `Bun.spawn` that run a command in a session of its own, where that is possible. Ctrl-C does not
 * reach another session, so the end of the test process sends `signal`.
 */
export function inOwnSession(command: readonly string[], signal: "TERM" | "KILL") {
  const wrapper = canDetach ? ["setpriv", "--pdeathsig", signal] : [];
  return { cmd: [...wrapper, ...command], detached: canDetach };
}

/** Clients that are blocked in XREADGROUP CLAIM run again when time has passed. */
import { expect, test } from "bun:test";
import { untilBlocked } from "../../../support/servers/barriers.ts";
import { startServer } from "../../../support/servers/server.ts";

test("a blocked client claims an entry that becomes idle, but not during a pause", async () => {
  const server = await startServer();
  try {
    const control = await server.connect();
    const waiter = await server.connect();
    const wait = (idleMs = 40) =>
      waiter.must(...`XREADGROUP GROUP g b BLOCK 0 CLAIM ${idleMs} STREAMS s >`.split(" "));
    const idleOf = (reply: unknown) => (reply as number[][][][])[0]![1]![0]![2]!;
    await control.must("XADD", "s", "1", "f", "v");
    await control.must("XGROUP", "CREATE", "s", "g", "$");

    // Nothing is pending when it blocks.
    const first = wait();
    await untilBlocked(control, 1);
    await control.must("XCLAIM", "s", "g", "a", "0", "1", "FORCE");
    expect(idleOf(await first)).toBeGreaterThanOrEqual(40);
    expect(idleOf(await wait())).toBeGreaterThanOrEqual(40);

    await control.must("XACK", "s", "g", "1");
    // It runs once right after EXEC, which on a busy machine may be tens of milliseconds later.
    const paused = wait(400);
    await untilBlocked(control, 1);
    await control.pipeline([
      ["MULTI"],
      ["XCLAIM", "s", "g", "a", "0", "1", "FORCE"],
      ["CLIENT", "PAUSE", "800", "WRITE"],
      ["EXEC"],
    ]);
    expect(idleOf(await paused)).toBeGreaterThanOrEqual(750);
  } finally {
    await server.stop();
  }
});

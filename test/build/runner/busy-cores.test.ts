import { expect, test } from "bun:test";
import { occupyCores } from "../../../build/runner/busy-cores.ts";
import { until } from "../../support/servers/server.ts";
import { statusOf } from "../../support/site/site-box.ts";

test("a busy process takes processor time in its own session, until it is ended", async () => {
  const load = occupyCores(1);
  const [pid] = load.pids;
  try {
    await until(() => Number(statusOf(pid)[11]) > 2);
    expect(Number(statusOf(pid)[3])).toBe(pid);
  } finally {
    await load[Symbol.asyncDispose]();
  }
  expect(statusOf(pid)).toEqual([]);
});

import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { occupyCores } from "../../../build/runner/busy-cores.ts";
import { until } from "../../support/servers/server.ts";

test("a busy process takes processor time in its own session, until it is ended", async () => {
  const load = occupyCores(1);
  const [pid] = load.pids;
  const fields = () => readFileSync(`/proc/${pid}/stat`, "latin1").split(" ");
  try {
    await until(() => Number(fields()[13]) > 2);
    expect(Number(fields()[5])).toBe(pid);
  } finally {
    await load[Symbol.asyncDispose]();
  }
  expect(existsSync(`/proc/${pid}`)).toBe(false);
});

import { describe, expect, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import {
  type DiskSteps,
  runLater,
  runNow,
  syncNames,
} from "../../../../src/io/files/disk-steps.ts";

const runners = {
  now: async (steps: DiskSteps) => runNow(steps),
  later: (steps: DiskSteps) =>
    new Promise<void>((resolve, reject) =>
      runLater(steps, (reason) => (reason === undefined ? resolve() : reject(reason))),
    ),
};

/** Syncs a device, which fails with EINVAL. */
function* failingSync(trace: string[]): DiskSteps {
  const descriptor = openSync("/dev/null", "r");
  try {
    yield descriptor;
    trace.push("continued");
  } finally {
    closeSync(descriptor);
    trace.push("closed");
  }
}

describe.each(Object.entries(runners))("run %s", (_, run) => {
  test("a failed sync is thrown inside the steps, and then to the caller", async () => {
    const trace: string[] = [];
    await expect(run(failingSync(trace))).rejects.toMatchObject({ code: "EINVAL" });
    expect(trace).toEqual(["closed"]);
  });

  test("a directory that cannot be synced is no error, but a missing one is", async () => {
    await run(syncNames("/proc"));
    await expect(run(syncNames(`${import.meta.dir}/missing`))).rejects.toMatchObject({
      code: "ENOENT",
    });
  });
});

test("only a failed sync is reported as one", () => {
  let count = 0;
  expect(() => runNow(syncNames(`${import.meta.dir}/missing`), () => count++)).toThrow("ENOENT");
  expect(count).toBe(0);
  expect(() => runNow(failingSync([]), () => count++)).toThrow("EINVAL");
  expect(count).toBe(1);
});

/** An idle server compiles no host code, a busy one does. */
import { expect, spyOn, test } from "bun:test";
import { CompilerPolicy } from "../../../../src/io/process/compiler-policy.ts";

test("the runtime compiles while there is load, and not before or after it", () => {
  const setPolicy = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  try {
    let commandCount = 0;
    let usedMs = 0;
    const policy = new CompilerPolicy(
      () => commandCount,
      () => usedMs,
    );
    const run = (checks: number, commandsPerCheck: number, msPerCheck = 3): number[] => {
      setPolicy.mockClear();
      for (let check = 0; check < checks; check++) {
        commandCount += commandsPerCheck;
        usedMs += msPerCheck;
        policy.check();
      }
      return setPolicy.mock.calls.map(([scale]) => scale);
    };
    expect(run(1000, 2)).toEqual([]);
    expect(run(100, 1000)).toEqual([1]);
    // A short pause is not the end of the load.
    expect(run(5, 0)).toEqual([]);
    expect(run(1, 1000)).toEqual([]);
    expect(run(1000, 2)).toEqual([1000]);
    // Work without commands counts only if it lasts.
    expect(run(1, 0, 100)).toEqual([]);
    expect(run(10, 0)).toEqual([]);
    expect(run(10, 0, 20)).toEqual([1]);
  } finally {
    setPolicy.mockRestore();
  }
});

test("at the start, work without commands must last longer to count as load", () => {
  using _ = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  const checksUntilLoad = (commandsPerCheck: number): number => {
    let checks = 0;
    const policy = new CompilerPolicy(
      () => checks * commandsPerCheck,
      () => checks * 20,
    );
    while (policy.isIdle && ++checks < 100) policy.check();
    return checks;
  };
  expect([0, 1000].map(checksUntilLoad)).toEqual([12, 1]);
});

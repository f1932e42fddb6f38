/** An idle server compiles no host code, a busy one does. */
import { expect, spyOn, test } from "bun:test";
import { CompilerPolicy, compileHotCode } from "../../../../src/io/process/compiler-policy.ts";

test("the runtime compiles while there is load, and not before or after it", () => {
  const setPolicy = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  try {
    let commandCount = 0;
    let usedMs = 0;
    let nowMs = 0;
    const policy = new CompilerPolicy(
      () => commandCount,
      () => new Map(),
      () => usedMs,
      () => nowMs,
    );
    const run = (
      checks: number,
      commandsPerCheck: number,
      msPerCheck = 3,
      gapMs = 100,
    ): number[] => {
      setPolicy.mockClear();
      for (let check = 0; check < checks; check++) {
        commandCount += commandsPerCheck;
        usedMs += msPerCheck;
        nowMs += gapMs;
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
    // The rates count, however often it checks.
    expect(run(100, 10, 15, 1000)).toEqual([1000]);
    expect(run(90, 10)).toEqual([]);
    expect(run(20, 10)).toEqual([1]);
    expect(run(30, 100, 3, 1000)).toEqual([]);
  } finally {
    setPolicy.mockRestore();
  }
});

test("at the start, work without commands must last longer to count as load", () => {
  using setPolicy = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  const checksUntilLoad = (commandsPerCheck: number): number => {
    let checks = 0;
    const policy = new CompilerPolicy(
      () => checks * commandsPerCheck,
      () => new Map(),
      () => checks * 20,
    );
    setPolicy.mockClear();
    while (setPolicy.mock.calls.length === 0 && ++checks < 100) policy.check();
    return checks;
  };
  expect([0, 1000].map(checksUntilLoad)).toEqual([12, 1]);
});

test("a light load is compiled for 45 seconds and when it changes, and a heavy one always", () => {
  using setPolicy = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  const now = { commands: 0, usedMs: 0, ms: 0, kind: "get" };
  const policy = new CompilerPolicy(
    () => now.commands,
    () => new Map([[now.kind, now.commands]]),
    () => now.usedMs,
    () => now.ms,
  );
  const run = (seconds: number, perSecond: number, usedMs = 20, isReplica = false) => {
    setPolicy.mockClear();
    for (let left = seconds; left > 0; left--, policy.check(isReplica)) {
      now.commands += perSecond;
      now.usedMs += usedMs;
      now.ms += 1000;
    }
    return setPolicy.mock.calls.flat();
  };
  expect([run(1000, 0, 500), run(1000, 1000)]).toEqual([[1], []]);
  const never = 1_000_000;
  expect([run(20, 100), run(1000, 0), run(30, 100), run(30, 100)]).toEqual([
    [],
    [1000],
    [1],
    [never],
  ]);
  // A slow core is busy at a light load.
  expect(run(1000, 100, 100)).toEqual([]);
  expect([run(9, 1000), run(9, 100), run(9, 0, 500)]).toEqual([[1], [never], [1]]);
  // A burst after a stall is not a heavy load.
  expect([run(9, 100), run(2, 1000), run(9, 100), run(3, 1000)]).toEqual([[never], [], [], [1]]);
  // The other role runs other code.
  expect(run(300, 100, 20, true)).toEqual([1000, 1, never]);
  // So does another command.
  now.kind = "publish";
  expect(run(300, 100, 20, true)).toEqual([1, never]);
});

test("a box compiles only in its first minutes", () => {
  using setPolicy = spyOn(Bun.unsafe, "setJITPolicy").mockImplementation(() => undefined);
  const timers = new Map();
  compileHotCode((ms, action) => timers.set(ms, action));
  expect(setPolicy.mock.calls.flat()).toEqual([200]);
  timers.get(300_000)();
  expect(setPolicy.mock.calls.flat()).toEqual([200, 1_000_000]);
});

/** `rdb-key-save-delay` and `key-load-delay` with a clock that the tests control. */
import { expect, test } from "bun:test";
import type { Configuration } from "../../../../src/config/configuration.ts";
import { SystemClock } from "../../../../src/io/clock.ts";
import { Pace } from "../../../../src/node/persistence/pace.ts";
import { Snapshots } from "../../../../src/node/persistence/snapshots.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { header } from "../../../support/engine/rdb.ts";

/** Records the delays. `timers` are run by the test. */
function paceOf(microseconds: number) {
  const sleeps: number[] = [];
  const timers: (() => void)[] = [];
  const configuration = { get: () => microseconds } as unknown as Configuration;
  const pace = new Pace(configuration, {
    after: (_, action) => timers.push(action),
    sleepSync: (milliseconds) => sleeps.push(milliseconds),
  });
  return { pace, sleeps, timers };
}

test("delays of less than a millisecond add up; a negative one is for every n-th key", () => {
  const { pace, sleeps } = paceOf(250);
  for (let key = 0; key < 10; key++) pace.afterLoading(1);
  expect(sleeps).toEqual([1, 1]);
  const rare = paceOf(-100);
  rare.pace.afterLoading(99_000);
  expect(rare.sleeps).toEqual([]);
  rare.pace.afterLoading(2000);
  expect(rare.sleeps).toEqual([1]);
});

test("the delay of a stopped snapshot does not end that of the next one", async () => {
  const [instance] = await startEngines();
  const { engine } = instance!;
  const session = new Session(instance!, { nowMs: 1 });
  for (let key = 0; key < 5; key++) session.call("SET", `key:${key}`, "value");
  const { pace, timers } = paceOf(10_000_000);
  const turns: (() => void)[] = [];
  const clock = new SystemClock();
  const soon = (action: () => void): void => void turns.push(action);
  const snapshots = new Snapshots({
    engine,
    clock,
    soon,
    disk: {} as never,
    onSaved: () => undefined,
    pace,
  });
  const runTurns = (): void => {
    for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
  };
  const sink = () => ({
    ready: true,
    write: () => undefined,
    end: () => undefined,
    failed: () => undefined,
  });
  snapshots.start(header, sink());
  runTurns();
  snapshots.abort();
  snapshots.start(header, sink());
  runTurns();
  expect(engine.snapshot.savedKeys).toBe(1);
  timers[0]?.();
  runTurns();
  expect(engine.snapshot.savedKeys).toBe(1);
  timers[1]?.();
  runTurns();
  expect(engine.snapshot.savedKeys).toBe(2);
  snapshots.abort();
});

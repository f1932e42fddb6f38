/** Runs random commands and host calls from one seed on an engine that is short of memory. */

import type { Coverage } from "../../compat/differential/coverage.ts";
import { encodeStep, type Step, showStep } from "../../compat/differential/step.ts";
import { sound } from "./harness.ts";
import { isRefusal, PressedEngine } from "./little-memory.ts";
import { hostCalls } from "./little-memory-calls.ts";
import type { Build } from "./unit-module.ts";

/** Large values are added again after this many steps. */
const stepsPerFill = 500;

export interface RunOptions {
  readonly builds: { readonly pressed: Build; readonly replica: Build };
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly coverage: Coverage;
  /** Makes memory short. Called before each step. */
  readonly press: (pressed: PressedEngine, at: number) => void;
}

/** Throws when something traps, or when the engine's data set differs from the one that its journal produces. */
export function runWithLittleMemory(options: RunOptions): PressedEngine {
  const { builds, seed, steps, coverage, press } = options;
  const pressed = new PressedEngine(builds, seed);
  let now = "";
  try {
    for (const [at, step] of steps.entries()) {
      now = `step ${at}, ${showStep(step)}`;
      if (at % stepsPerFill === 0) {
        pressed.relieve();
        fillLarge(pressed);
      }
      coverage.note(step);
      press(pressed, at);
      runStep(pressed, step);
      if (!pressed.prng.chance(0.3)) continue;
      const call = pressed.prng.below(hostCalls.length);
      now = `after step ${at}, host call ${call}`;
      hostCalls[call]?.(pressed);
      pressed.follow();
    }
    now = "with memory again";
    pressed.relieve();
    if (isRefusal(pressed.run(2, ["SET", "a", "v".repeat(1_000_000)]))) throw new Error("refused");
    if (pressed.engine.debug.digest() !== pressed.twin.debug.digest())
      throw new Error("the data differs");
    if (!sound(pressed.instance)) throw new Error("an invariant does not hold");
  } catch (error) {
    throw new Error(`seed ${seed}, ${now}: ${String(error)}`, { cause: error });
  }
  return pressed;
}

function runStep(pressed: PressedEngine, step: Step): void {
  const name = showStep(step);
  if (step.kind === "sleep") pressed.nowMs += step.ms;
  else if (step.kind === "command") pressed.feed(step.client, encodeStep(step.args), name);
  else if (step.kind === "inline") {
    pressed.feed(step.client, Buffer.from(`${step.line}\r\n`, "latin1"), name);
  } else if (step.kind === "dump") pressed.run(2, ["DUMP", step.key]);
  else if (step.kind === "scan") pressed.run(2, ["SCAN", "0", ...step.options]);
  else if (step.kind === "randomkey") pressed.run(2, ["RANDOMKEY"]);
}

/** Adds values that are larger than the memory which a command may use without a check. */
function fillLarge(pressed: PressedEngine): void {
  const { prng } = pressed;
  const parts = (count: number, make: (at: number) => string[]): string[] =>
    Array.from({ length: count }, (_, at) => make(at)).flat();
  const word = (at: number): string => `${at}:${"w".repeat(prng.below(60))}`;
  const rows = [
    ["SET", "{t}bits1", "v".repeat(1_200_000)],
    ["RPUSH", "{t}list1", ...parts(12_000, (at) => [word(at)])],
    ["HSET", "{t}hash1", ...parts(9000, (at) => [`f${at}`, word(at)])],
    ["SADD", "{t}set1", ...parts(12_000, (at) => [word(at)])],
    ["SADD", "{t}set2", ...parts(12_000, (at) => [String(at * 3)])],
    ["ZADD", "{t}zset1", ...parts(12_000, (at) => [String(prng.below(5000)), word(at)])],
  ];
  for (const row of rows) pressed.run(2, row);
  for (let at = 0; at < 300; at++) {
    pressed.run(2, ["XADD", "{t}stream1", "*", ...parts(40, (field) => [`f${field}`, word(at)])]);
  }
}

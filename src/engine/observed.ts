/** Wraps the engine's exports so that the duration of each call can be measured. */
import type { EngineExports } from "./exports.ts";

/** Called after each call of an engine function, with the function's name, its first argument and the duration. */
export type CallObserver = (name: string, first: unknown, elapsedMs: number) => void;

/** Returns the same functions, each of which reports its calls to `observer`. */
export function observedExports(
  wasm: EngineExports,
  clockMs: () => number,
  observer: CallObserver,
): EngineExports {
  const observed: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(wasm)) {
    observed[name] = value;
    if (typeof value !== "function") continue;
    observed[name] = (...values: unknown[]): unknown => {
      const startedMs = clockMs();
      const result: unknown = value(...values);
      observer(name, values[0], clockMs() - startedMs);
      return result;
    };
  }
  return observed as unknown as EngineExports;
}

/** Functions that loop report their work here, so that the host gets control regularly: see `src/lua/watchdog.ts`. */
import { LuaState } from "./api";
import { check } from "./host";

/** A step is about the work for one byte. */
const STEPS_PER_CHECK: u64 = 100_000;

let spent: u64 = 0;

/** Other clients may be served meanwhile, but no other script runs. */
export function spend(state: LuaState, steps: u32): void {
  spent += steps;
  if (spent < STEPS_PER_CHECK) return;
  spent = 0;
  check(state);
}

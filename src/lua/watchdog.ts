/**
 * Makes sure that the host gets control regularly, whatever a script does. Lua calls a hook after a number of
 * instructions. Functions that loop report their work to `spend` in `assembly/lua/watchdog.ts`.
 */
import type { LuaApi, LuaState } from "./api.ts";
import { trampolines } from "./trampolines.ts";

/**
 * One instruction may go through all of Lua's memory, as `string.upper` does. So the larger the memory, the fewer
 * instructions lie between two checks: from 512 down to 16.
 */
const bytesPerCheck = 2 ** 33;
const countMask = 8;

export class Watchdog {
  private readonly hook: number;

  /** `check` may throw to end the script. */
  constructor(
    private readonly vm: { readonly api: LuaApi; readonly bytes: Uint8Array },
    readonly check: (state: LuaState) => void,
  ) {
    const table = vm.api.__indirect_function_table;
    const onHook = (state: LuaState): void => {
      this.watch(state);
      check(state);
    };
    this.hook = table.grow(1);
    table.set(this.hook, trampolines([onHook], 2, false)[0]);
  }

  /** Begins to count the instructions of the main state or a coroutine. */
  watch(state: LuaState): void {
    const count = bytesPerCheck / this.vm.bytes.length;
    this.vm.api.lua_sethook(state, this.hook, countMask, count);
  }
}

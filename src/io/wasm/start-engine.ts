/** Creates the engine within the process's limits, and explains what a limit prevents. */
import { isRefusal } from "../../base/allocation.ts";
import { Engine } from "../../engine/engine.ts";
import { instantiate } from "../../engine/instantiate.ts";
import { describeBound, type MemoryBound } from "../../node/stats/memory-limit.ts";
import { addressLimit } from "../process/machine-memory.ts";
import { execAgain } from "../process/own-program.ts";

/** Above this limit, the runtime has room for its compiler on x64, which reserves 1 GiB. */
const compilerLimitBytes = 3 * 2 ** 30;
const advice =
  "Remove that limit: the runtime reserves far more addresses than it uses. " +
  "To limit memory, set maxmemory or use a cgroup (MemoryMax in systemd).";

/**
 * glibc reserves 64 MiB of addresses for a thread that allocates. Under a low `ulimit -v` that may leave none for the
 * stack of the next thread, and the runtime aborts. Only the environment at the start turns it off (mallopt(3)), so the
 * program starts anew. Call this before any input is read.
 */
export function keepAddressesForStacks(words: readonly string[]): void {
  // Arguments that are no UTF-8 would not arrive as they were.
  if (
    process.env["MALLOC_ARENA_MAX"] !== undefined ||
    words.some((word) => word.includes("\ufffd"))
  )
    return;
  const limit = addressLimit();
  if (limit?.source === "ulimit-v" && limit.bytes < compilerLimitBytes)
    execAgain({ ...process.env, MALLOC_ARENA_MAX: "1" });
}

/** Returns the engine with the limit that it has, or a sentence that says why there is none. */
export function startEngine(
  module: WebAssembly.Module,
  options: ConstructorParameters<typeof Engine>[0],
  wallMs?: () => number,
): { readonly engine: Engine; readonly addresses: MemoryBound | undefined } | string {
  const addresses = addressLimit();
  try {
    const instance = instantiate(module, { addressBytes: addresses?.bytes, wallMs });
    return { engine: new Engine(options, instance), addresses };
  } catch (reason) {
    const note = shortageNote(reason);
    if (note === undefined) throw reason;
    return note;
  }
}

/** Returns the explanation of an exception, if a limit of the process has caused it. */
export function shortageNote(reason: unknown): string | undefined {
  const addresses = isRefusal(reason) ? addressLimit() : undefined;
  return addresses && `Memory has run out, because ${describeBound(addresses)}. ${advice}`;
}

/** Returns the warning for a process in which the runtime cannot compile. */
export function compilerWarning(): string {
  const addresses = addressLimit();
  const effect = "so each command takes about ten times the processor time.";
  return addresses !== undefined && addresses.bytes < compilerLimitBytes
    ? `WARNING: ${describeBound(addresses)}, which leaves no room to compile code, ${effect} ${advice}`
    : `WARNING: The system forbids this process to compile code, ${effect} ` +
        "In a systemd unit, set MemoryDenyWriteExecute=no.";
}

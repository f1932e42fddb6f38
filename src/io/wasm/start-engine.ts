/**
 * Creates the engine within the process's resource limits, and provides the messages that explain when a limit prevents
 * allocating memory or compiling code.
 */

import { isRefusal } from "../../base/bytes/allocation.ts";
import { Engine } from "../../engine/engine.ts";
import { instantiate } from "../../engine/instantiate.ts";
import { describeBound, type MemoryBound } from "../../node/stats/memory-limit.ts";
import { addressLimit } from "../process/machine-memory.ts";
import { systemPages } from "../process/release-memory.ts";
import { engineAddresses, preventsCompiling } from "../process/reservations.ts";

function adviceFor({ source }: MemoryBound): string {
  const remedy = source === "overcommit" ? "Set vm.overcommit_memory=0" : "Remove that limit";
  return (
    `${remedy}: the runtime reserves far more address space than it uses. ` +
    "To limit memory, set maxmemory or use a cgroup (MemoryMax in systemd)."
  );
}

/** Returns the engine with the limit that it has, or a sentence that says why there is none. */
export function startEngine(
  module: WebAssembly.Module,
  options: ConstructorParameters<typeof Engine>[0],
  wallMs?: () => number,
  holdsData = true,
): { readonly engine: Engine; readonly addresses: MemoryBound | undefined } | string {
  const addresses = addressLimit();
  const addressBytes = addresses && engineAddresses(addresses, holdsData);
  try {
    const instance = instantiate(module, { addressBytes, wallMs, systemPages });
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
  return (
    addresses && `Memory has run out, because ${describeBound(addresses)}. ${adviceFor(addresses)}`
  );
}

/** Returns the warning for a process in which the runtime cannot compile. */
export function compilerWarning(): string {
  const addresses = addressLimit();
  const effect = "so each command takes about ten times the processor time.";
  return addresses !== undefined && preventsCompiling(addresses)
    ? `WARNING: ${describeBound(addresses)}, which leaves no room to compile code, ${effect} ${adviceFor(addresses)}`
    : `WARNING: The system forbids this process to compile code, ${effect} ` +
        "In a systemd unit, set MemoryDenyWriteExecute=no.";
}

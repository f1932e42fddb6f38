/** Decides which parts of a release's check run side by side, so that one command keeps all cores busy. */
import { WORKERS } from "../../test/support/run/ports.ts";

/**
 * What a part needs from the machine:
 * - `little`: it mostly waits, and works on a busy machine.
 * - `core`: about one core.
 * - `quiet`: it mostly waits, but it measures times, so no part with a core may run beside it.
 * - `machine`: nothing may run beside it.
 */
export type Need = "little" | "core" | "quiet" | "machine";

/** As in the pools of the tests: even a busy part often waits, so there are more of them than cores. */
const BUSY_PARTS_PER_CORE = 1.5;
const WAITING_PARTS_PER_CORE = 2.5;

export function canRunTogether(needs: readonly Need[], cores: number): boolean {
  if (needs.length === 1) return true;
  if (needs.includes("machine") || needs.length > WORKERS) return false;
  const busyCount = needs.filter((need) => need === "core").length;
  if (busyCount > 0 && needs.includes("quiet")) return false;
  return (
    busyCount <= cores * BUSY_PARTS_PER_CORE &&
    needs.length - busyCount <= cores * WAITING_PARTS_PER_CORE
  );
}

/**
 * Runs all parts. Whenever there is room, the first part that fits begins. `worker` is the number of a range of ports
 * that no other running part has. After an error no further part begins, and the error is thrown when the others have
 * ended.
 */
export async function runSideBySide<Part extends { readonly needs: Need }>(
  parts: readonly Part[],
  cores: number,
  run: (part: Part, worker: number) => Promise<void>,
): Promise<void> {
  const waiting = new Set(parts);
  const running = new Map<number, { readonly needs: Need; readonly end: Promise<unknown> }>();
  const errors: unknown[] = [];
  for (;;) {
    for (const part of errors.length === 0 ? waiting : []) {
      const others = [...running.values()].map(({ needs }) => needs);
      if (!canRunTogether([...others, part.needs], cores)) continue;
      waiting.delete(part);
      let worker = 1;
      while (running.has(worker)) worker += 1;
      const end = run(part, worker)
        .catch((error: unknown) => errors.push(error))
        .finally(() => running.delete(worker));
      running.set(worker, { needs: part.needs, end });
    }
    if (running.size === 0) break;
    await Promise.race([...running.values()].map(({ end }) => end));
  }
  if (errors.length > 0) throw errors[0];
}

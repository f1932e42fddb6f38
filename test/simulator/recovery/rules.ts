/** What must hold after each round of `schedules.ts`, in addition to the rules of `../checks.ts` and `../writes.ts`. */
import { BrokenInvariant } from "../checks.ts";
import { watchedSlots } from "../dataset.ts";
import type { SimNode } from "../sim-node.ts";
import type { Write, Writes } from "../writes.ts";
import { damageWriter } from "./data.ts";
import type { FileCopy } from "./files.ts";

export type Values = ReadonlyMap<number, Write>;

/** Returns the writes that have led to a slot's value, the latest first. */
function historyOf(values: Values, slot: number): Write[] {
  const history: Write[] = [];
  for (let write = values.get(slot) ?? null; write !== null; write = write.previous)
    history.push(write);
  return history;
}

export function includesAll(values: Values, other: Values): boolean {
  return [...other].every(([slot, write]) => historyOf(values, slot).includes(write));
}

/** Reads the data of undamaged files without the loader under test. */
export function valuesIn(files: readonly FileCopy[], writes: Writes): Values {
  const text = files.map((file) => file.text).join("");
  const commands = text.matchAll(/(?:WRITE|RESTORE\r\n\$\d\r\n\d+)\r\n\$\d\r\n(\d+)\r\n/g);
  const found = [...commands].map(([, id]) => writes.find(Number(id)));
  return new Map(found.map((write) => [write.slot, write]));
}

/** The primary serves no damaged value, and has every write that all the undamaged nodes had. */
export function checkNothingDestroyed({ name, data }: SimNode, undamaged: readonly Values[]): void {
  for (const slot of watchedSlots) {
    const served = historyOf(data.values, slot);
    if (served.at(-1)?.writer === damageWriter)
      throw new BrokenInvariant(`${name} serves a damaged value in slot ${slot}`);
    const [first = [], ...others] = undamaged.map((values) => historyOf(values, slot));
    const shared = first.find((write) => others.every((history) => history.includes(write)));
    if (shared !== undefined && !served.includes(shared))
      throw new BrokenInvariant(`${name} lacks write ${shared.id}, which the undamaged nodes had`);
  }
}

/** The primary has exactly the restored data, and what was written since. */
export function checkRestoreWon(
  { name, data }: SimNode,
  restored: Values,
  restoredMs: number,
): void {
  for (const slot of watchedSlots) {
    const last = historyOf(data.values, slot).find(({ atMs }) => atMs < restoredMs);
    if (last === restored.get(slot)) continue;
    throw new BrokenInvariant(
      `the restore did not win: ${name} continues from write ${last?.id}, not ${restored.get(slot)?.id}`,
    );
  }
}

export function areCopiesEqual(nodes: readonly SimNode[]): boolean {
  return watchedSlots.every(
    (slot) => new Set(nodes.map(({ data }) => data.values.get(slot))).size === 1,
  );
}
